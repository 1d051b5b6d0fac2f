package login_test

import (
	"strings"
	"testing"
	"time"
)

func TestALoginMustHaveTheLevelThatTheRouteAsksFor(t *testing.T) {
	for _, c := range []struct {
		parameters string
		acr        any
		want       int
	}{
		{`acr_values: gold`, "gold", 200},
		{`acr_values: "gold platinum"`, "platinum", 200},
		{`acr_values: gold`, "silver", 403},
		{`acr_values: gold`, nil, 403},
		{`acr_values: "idp:corp tenant:acme"`, nil, 200},
		{`acr_values: "idp:corp urn:loa:2"`, "idp:corp", 403},
		{`claims: '{"id_token": {"acr": {"essential": true, "values": ["gold"]}}}'`, "gold", 200},
		{`claims: '{"id_token": {"acr": {"value": "gold"}}}'`, "silver", 403},
		{`claims: '{"id_token": {"amr": {"essential": true, "values": ["otp"]}}}'`, "gold", 403},
		{`claims: '{"id_token": {"acr": null, "locale": {"value": "de"}, "name": {"essential": true}}}'`, nil, 200},
	} {
		t.Log(c)
		s := newSite(t, wikiWith("parameters: {"+c.parameters+"}"))
		s.set("acr", c.acr)
		s.open("/", c.want, map[int]string{200: "ann", 403: "asks for"}[c.want])
	}
}

func TestARefreshThatLowersTheLevelEndsTheAccess(t *testing.T) {
	s := newSite(t, wikiWith("parameters: {acr_values: gold}"))
	s.set("acr", "gold")
	s.open("/", 200, "ann")
	for _, c := range []struct {
		acr  any
		want int
	}{{nil, 200}, {"silver", 401}} {
		s.set("acr", c.acr)
		s.pass(6 * time.Minute)
		s.expect("/", c.want, "")
	}
}

func TestPromptLoginNeedsANewAuthentication(t *testing.T) {
	s := newSite(t, wikiWith(`parameters: {prompt: "consent login"}`))
	if location := s.step("/"); !strings.Contains(location, "max_age=0") {
		t.Errorf("%s does not oblige the provider to send auth_time", location)
	}
	s.open("/", 502, "lacks the claim auth_time")
	s.set("auth_time", s.now().Add(-5*time.Minute).Unix())
	s.open("/", 403, "prompt=login")
	s.set("auth_time", s.now().Unix())
	s.open("/", 200, "ann")
}
