package tenantfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// These types mirror api.TenantBatch. They keep records and times as text, so that each gets an error of its own.
type (
	jsonFile struct {
		Tenants []json.RawMessage `json:"tenants"`
		Revoked []json.RawMessage `json:"revoked"`
		Next    string            `json:"next"`
	}
	jsonTenant struct {
		Name       string            `json:"name"`
		Plan       string            `json:"plan"`
		Priority   string            `json:"priority"`
		BillingDay *int              `json:"billing_day"`
		Cell       string            `json:"cell"`
		Regions    []string          `json:"regions"`
		Suspended  bool              `json:"suspended"`
		Created    string            `json:"created"`
		Keys       []json.RawMessage `json:"keys"`
		FromRoutes bool              `json:"from_routes"`

		CellChanged    string `json:"cell_changed"`
		RegionsChanged string `json:"regions_changed"`

		Quotas  map[string]api.OwnQuota      `json:"quotas"`
		Credits map[string]api.CreditsRecord `json:"credits"`

		Pending       []json.RawMessage `json:"pending"`
		PlanChanged   string            `json:"plan_changed"`
		QuotasChanged string            `json:"quotas_changed"`
	}
	jsonPending struct {
		From   string                   `json:"from"`
		Plan   string                   `json:"plan"`
		Quotas *map[string]api.OwnQuota `json:"quotas"`
	}
	jsonKey struct {
		Name    string `json:"name"`
		SHA256  string `json:"sha256"`
		Created string `json:"created"`
		Expires string `json:"expires"`

		Scopes *[]string `json:"scopes"`
	}
	jsonRevocation struct {
		SHA256  string `json:"sha256"`
		Tenant  string `json:"tenant"`
		Name    string `json:"name"`
		Revoked string `json:"revoked"`
	}
)

// readJSON reads an export, or only its list of tenants.
func (f *File) readJSON(data []byte) error {
	text, err := textfile.DecodeJSON(data)
	if err != nil {
		return err
	}
	var file jsonFile
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		err = decodeKnownFields(text, &file.Tenants)
	} else {
		err = decodeKnownFields(text, &file)
	}
	if err != nil {
		return fmt.Errorf("expected the format of 'meshgw tenant export': %w", err)
	}
	if file.Next != "" {
		return errors.New("the file is only one page of an export: use 'meshgw tenant export'")
	}
	keys := len(file.Revoked)
	if err := checkCounts(len(file.Tenants), keys); err != nil {
		return err
	}
	var times timeReader
	for i, raw := range file.Tenants {
		at := place{order: i, where: fmt.Sprintf("tenants[%d]", i)}
		var in jsonTenant
		decodeErr := decodeKnownFields(raw, &in)
		keys += len(in.Keys)
		if err := f.checkProgress(len(file.Tenants), keys); err != nil {
			return err
		}
		at.tenant = in.Name
		if decodeErr != nil {
			f.reject(at, decodeErr.Error())
		} else {
			f.addJSONTenant(at, in, &times)
		}
	}
	for i, raw := range file.Revoked {
		f.addJSONRevocation(place{order: len(file.Tenants) + i, where: fmt.Sprintf("revoked[%d]", i)}, raw, &times)
	}
	return nil
}

func (f *File) addJSONTenant(at place, in jsonTenant, times *timeReader) {
	f.check(at, "name", checkTenantName(in.Name))
	f.check(at, "plan", checkOptionalName(in.Plan))
	f.check(at, "priority", checkPriority(in.Priority))
	if in.BillingDay != nil {
		f.check(at, "billing_day", billing.CheckDay(*in.BillingDay))
	}
	f.check(at, "quotas", api.CheckOwnQuotas(in.Quotas))
	f.check(at, "credits", api.CheckCredits(in.Credits))
	f.check(at, "cell", checkOptionalName(in.Cell))
	f.check(at, "regions", routetable.CheckRegions(in.Regions))
	t := Tenant{place: at}
	t.TenantRecord = api.TenantRecord{
		Name:       in.Name,
		Plan:       in.Plan,
		Priority:   in.Priority,
		BillingDay: in.BillingDay,
		Quotas:     in.Quotas,
		Credits:    in.Credits,
		Cell:       in.Cell,
		Regions:    in.Regions,
		Suspended:  in.Suspended,
		FromRoutes: in.FromRoutes,
	}
	var err error
	t.Created, err = times.read(in.Created)
	f.check(at, "created", err)
	t.CellChanged, err = times.read(in.CellChanged)
	f.check(at, "cell_changed", err)
	t.RegionsChanged, err = times.read(in.RegionsChanged)
	f.check(at, "regions_changed", err)
	t.PlanChanged, err = times.read(in.PlanChanged)
	f.check(at, "plan_changed", err)
	t.QuotasChanged, err = times.read(in.QuotasChanged)
	f.check(at, "quotas_changed", err)
	for i, raw := range in.Pending {
		at.within = fmt.Sprintf("pending[%d].", i)
		t.Pending = append(t.Pending, f.readJSONPending(at, raw, times))
	}
	for i, rawKey := range in.Keys {
		at.within = fmt.Sprintf("keys[%d].", i)
		t.Keys = append(t.Keys, f.readJSONKey(at, rawKey, times))
		t.keyPlaces = append(t.keyPlaces, at)
	}
	if in.Name != "" {
		f.Tenants = append(f.Tenants, t)
	}
}

// readJSONPending leaves the checks of the values to the node.
func (f *File) readJSONPending(at place, raw json.RawMessage, times *timeReader) api.PendingChange {
	var in jsonPending
	if err := decodeKnownFields(raw, &in); err != nil {
		f.reject(at, err.Error())
		return api.PendingChange{}
	}
	from, err := times.read(in.From)
	f.check(at, "from", err)
	return api.PendingChange{From: from, Plan: in.Plan, Quotas: in.Quotas}
}

func (f *File) readJSONKey(at place, raw json.RawMessage, times *timeReader) (key api.TenantKeyRecord) {
	var in jsonKey
	err := decodeKnownFields(raw, &in)
	if err != nil {
		f.reject(at, err.Error())
		return key
	}
	key.Name = in.Name
	f.check(at, "name", checkOptionalName(in.Name))
	key.SHA256, err = parseHash(in.SHA256)
	f.check(at, "sha256", err)
	key.Created, err = times.read(in.Created)
	f.check(at, "created", err)
	key.Expires, err = times.readExpiry(in.Expires)
	f.check(at, "expires", err)
	scopes, err := routetable.NewKeyScopes(in.Scopes)
	f.check(at, "scopes", err)
	key.Scopes = scopes.List()
	return key
}

func (f *File) addJSONRevocation(at place, raw json.RawMessage, times *timeReader) {
	var in jsonRevocation
	err := decodeKnownFields(raw, &in)
	at.tenant = in.Tenant
	if err != nil {
		f.reject(at, err.Error())
		return
	}
	r := api.RevokedKey{Tenant: in.Tenant, Name: in.Name}
	f.check(at, "tenant", checkOptionalName(in.Tenant))
	f.check(at, "name", checkOptionalName(in.Name))
	r.SHA256, err = parseHash(in.SHA256)
	f.check(at, "sha256", err)
	r.Revoked, err = times.read(in.Revoked)
	f.check(at, "revoked", err)
	f.Revoked = append(f.Revoked, Revocation{r, at})
}

// decodeKnownFields decodes valid JSON, and words its errors for the author of the file.
func decodeKnownFields(data []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(value)
	if err == nil {
		return nil
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		text := "expected " + describeType(wrong.Type.Kind())
		if wrong.Field != "" {
			text = wrong.Field + ": " + text
		}
		return errors.New(text)
	}
	if field, isUnknown := strings.CutPrefix(err.Error(), "json: unknown field "); isUnknown {
		return fmt.Errorf("%s: unknown field", strings.Trim(field, `"`))
	}
	return err
}

func describeType(kind reflect.Kind) string {
	switch kind {
	case reflect.String:
		return "a text in quotes"
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int64:
		return "a whole number"
	case reflect.Slice:
		return "a list in square brackets"
	default:
		return "an object in braces"
	}
}
