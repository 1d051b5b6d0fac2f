package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// addTenantImport adds the result of one batch to sum.
func addTenantImport(sum *api.TenantImport, batch api.TenantImport) {
	sum.Created += batch.Created
	sum.Existing += batch.Existing
	sum.Keys += batch.Keys
	sum.Revoked += batch.Revoked
	sum.Skipped = append(sum.Skipped, batch.Skipped...)
	if batch.Wait != nil {
		sum.Wait = batch.Wait
	}
	for _, warning := range batch.Warnings {
		if !slices.Contains(sum.Warnings, warning) {
			sum.Warnings = append(sum.Warnings, warning)
		}
	}
	for _, effect := range batch.Effects {
		i := slices.IndexFunc(sum.Effects, func(e api.TenantImportEffect) bool { return e.Kind == effect.Kind })
		if i < 0 {
			sum.Effects = append(sum.Effects, effect)
			continue
		}
		total := &sum.Effects[i]
		total.Count += effect.Count
		total.First = append(total.First, effect.First...)
		total.First = total.First[:min(len(total.First), api.MaxImportExamples)]
	}
}

func printTenantImport(w io.Writer, r api.TenantImport, isDryRun bool) {
	for _, key := range r.Skipped {
		printf(w, "skipped the revoked key %s of tenant %s\n", orDash(key.Name), key.Tenant)
	}
	verb := "imported"
	if isDryRun {
		verb = "would import"
	}
	printf(w, "%s %s (%d new), %s and %s\n",
		verb, prose.Count(r.Created+r.Existing, "tenant"), r.Created,
		prose.Count(r.Keys, "new key"), prose.Count(r.Revoked, "new revocation"))
}

// effectWording describes one kind of api.TenantImportEffect.
type effectWording struct {
	done, planned string // the verb for an import and for a dry run
	noun          string
	reason        string // why the import differs from the file; empty for an ordinary change
}

var effectWordings = map[string]effectWording{
	api.ImportTenantCreated:   {"created", "create", "tenant", ""},
	api.ImportKeyAdded:        {"added", "add", "key", ""},
	api.ImportKeyRevoked:      {"revoked", "revoke", "key", ""},
	api.ImportPlanChanged:     {"changed the plan of", "change the plan of", "tenant", ""},
	api.ImportPriorityChanged: {"changed the priority of", "change the priority of", "tenant", ""},
	api.ImportSuspended:       {"suspended", "suspend", "tenant", ""},
	api.ImportExpiryShortened: {"shortened the expiry of", "shorten the expiry of", "key", ""},

	api.ImportQuotasChanged:     {"changed the own quotas of", "change the own quotas of", "tenant", ""},
	api.ImportBillingDayChanged: {"changed the billing day of", "change the billing day of", "tenant", ""},
	api.ImportCellSet:           {"set the cell of", "set the cell of", "tenant", ""},
	api.ImportRegionsSet:        {"set the regions of", "set the regions of", "tenant", ""},

	api.ImportChangeScheduled: {"scheduled", "schedule", "change", ""},

	api.ImportCreditsRaised: {"raised", "raise", "credit total", ""},
	api.ImportCreditsKept:   {"kept", "keep", "credit total", "an import never lowers a total"},
	api.ImportDrawnKept: {
		"ignored", "ignore", "drawn total",
		"only a new tenant takes it over; to lower the balance, use 'meshgw tenant credits --withdrawn'",
	},

	api.ImportPlanKept: {
		"kept the plan of", "keep the plan of", "tenant", "the file is not newer; 'meshgw tenant put' changes it",
	},
	api.ImportQuotasKept: {
		"kept the own quotas of", "keep the own quotas of", "tenant",
		"the file is not newer; 'meshgw tenant put' changes them",
	},
	api.ImportRemovalKept: {"skipped", "skip", "removed tenant", "only --only NAME restores a tenant"},

	api.ImportCellKept: {"kept the cell of", "keep the cell of", "tenant", "not newer; 'meshgw tenant put' moves it"},
	api.ImportRegionsKept: {
		"kept the regions of", "keep the regions of", "tenant", "not newer; 'meshgw tenant put' changes them",
	},

	api.ImportKeyRenamed:  {"renamed", "rename", "key", "another key of the tenant has the name"},
	api.ImportKeyNameKept: {"kept the name of", "keep the name of", "key", "an import renames no stored key"},
	api.ImportExpiryKept: {
		"kept the expiry of", "keep the expiry of", "key", "only 'meshgw tenant key expire' extends an expiry",
	},
	api.ImportScopesKept: {"kept the scopes of", "keep the scopes of", "key", "a key's scopes never change"},
	api.ImportSuspensionKept: {
		"kept the suspension of", "keep the suspension of", "tenant", "only 'meshgw tenant resume' ends a suspension",
	},
	api.ImportTenantSkipped: {
		"skipped", "skip", "record", "a newer tenant has the name, and shares no key with the record",
	},
}

// printImportEffects prints a line for each kind of effect, followed by its first examples.
func printImportEffects(w io.Writer, effects []api.TenantImportEffect, isDryRun bool) {
	for _, effect := range effects {
		wording, isKnown := effectWordings[effect.Kind]
		if !isKnown { // the node runs a later version
			wording = effectWording{done: effect.Kind, planned: effect.Kind, noun: "record"}
		}
		heading := wording.done
		if isDryRun {
			heading = "would " + wording.planned
		}
		heading += " " + prose.Count(effect.Count, wording.noun)
		if wording.reason != "" {
			heading = fmt.Sprintf("warning: %s, because %s", heading, wording.reason)
		}
		printf(w, "%s: %s\n", heading, listImportExamples(effect))
	}
}

func listImportExamples(effect api.TenantImportEffect) string {
	var examples []string
	for _, e := range effect.First {
		text := orDash(e.Tenant)
		if e.Key != "" {
			text += "/" + e.Key
		}
		if e.Detail != "" {
			text += " (" + e.Detail + ")"
		}
		examples = append(examples, text)
	}
	return prose.ListOf(examples, effect.Count)
}
