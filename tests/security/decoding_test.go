package security

import (
	"strings"
	"testing"
)

// Each service authorizes the value that it uses, however the request spells it.
func TestDecodedValueIsAuthorized(t *testing.T) {
	t.Parallel()
	s := startWithConnectors(t, "other")
	const fixed = `{"schema":"{\"type\":\"fixed\",\"name\":\"A\",\"size\":1}"}`
	s.prepare(
		"registry POST /subjects/payments/versions "+fixed,
		"registry POST /subjects/:.lab:payments/versions "+fixed,
		"registry POST /subjects/:.lab:hidden/versions "+fixed,
	)
	s.moldau("acl", "add", "--allow", "bob", "--operation", "all", "--topic", "_schemas/mine",
		"--topic", "_schemas/hidden", "--topic", "_schemas/:.lab:mine", "--topic", "connect-configs/mine",
		"--topic", "mine")
	const refers = `{"schema":"[\"A\"]",`
	reference := func(member string) string { return `"references":[{"name":"A","version":1,` + member + `}]` }
	const config = `"config":{"connector.class":"file-sink","topics":"mine","file":"DIR/mine"`
	const twice = "more than once"
	s.expectAll("bob", []expectation{
		{`registry PUT /config/mine {"alias":"payments"}`, 403, "_schemas/payments"},
		{`registry PUT /config/mine {"alias":"payments","Alias":""}`, 403, "_schemas/payments"},
		{`registry PUT /config/mine {"alias":"","\u0061lias":"payments"}`, 403, "_schemas/payments"},
		{`registry PUT /config/mine {"alias":"payments","references":1}`, 403, "_schemas/payments"},
		{`registry PUT /config/mine {"alias":":.:payments"}`, 403, "_schemas/payments"},
		{`registry PUT /config/:.lab:mine {"alias":"hidden"}`, 403, "_schemas/:.lab:hidden"},
		{`registry PUT /config/mine {"Alias":"payments"}`, 200, "{}"},
		{"registry POST /subjects/mine/versions " + refers + reference(`"subject":"mine","Subject":"payments"`) + "}",
			403, "_schemas/payments"},
		{"registry POST /subjects/mine/versions " + refers + reference(`"subject":"payments"`) + `,"References":[]}`,
			400, twice},
		{"registry POST /contexts/.lab/subjects/mine/versions " + refers + reference(`"subject":"hidden"`) + "}",
			403, "_schemas/:.lab:hidden"},
		{"registry GET /subjects/%70ayments/versions/1", 403, "_schemas/payments"},
		{"registry GET /subjects/mine%2F..%2Fpayments/versions/1", 403, ""},
		{"registry GET /subjects/hidden/versions/1", 404, ""}, // the lookup continues in the context .lab
		{"registry POST /subjects/hidden " + fixed, 404, ""},
		{`registry POST /subjects/hidden/versions/1/tags {"metadata":{"properties":{"a":"b"}}}`, 404, ""},
		{"registry POST /subjects/mine/versions " + fixed, 200, `"id":1`},
		{"registry GET /schemas/ids/1/subjects", 200, `["mine"]`},
		{"registry GET /schemas/ids/1?subject=none", 200, `{"guid"`},

		{`connect POST /connectors {"name":"mine","Name":"other",` + config + `}}`, 400, twice},
		{`connect POST /connectors {"NAME":"theirs",` + config + `}}`, 403, "connect-configs/theirs"},
		{`connect POST /connectors {` + config + `,"name":"mine","name":"theirs"}}`, 403, "connect-configs/theirs"},
		{`connect PUT /connectors/mine/config {"name":"other"}`, 400, "doesn't match"},
		{"connect DELETE /connectors/%6Fther", 403, "connect-configs/other"},
		{"connect DELETE /connectors/mine%2F..%2Fother", 403, ""},

		{`sql POST /ksql {"ksql":"SHOW STREAMS;","KSQL":"DROP CONNECTOR \"other\";"}`, 400, twice},
		{`console POST /api/clusters/-/topics {"name":"mine","Name":"theirs"}`, 400, twice},
		{`console POST /api/sign-in {"user":"bob","User":"root","password":"x"}`, 400, ""},
		{"console DELETE /api/clusters/-/connect/connectors/%6Fther", 403, "connect-configs/other"},
		{`console POST /api/clusters/-/connect/connectors {` + config + `,"name":"logged"}}`, 403, "logged"},
	})
	s.expectAll("", []expectation{
		{"console GET /%61pi/clusters", 401, ""},
		{"console GET /api/sign-in%2F..%2Fclusters", 404, ""},
	})
	s.expectAll("root", []expectation{
		{"registry GET /subjects/hidden/versions/1", 200, ":.lab:hidden"},
		{"registry GET /subjects/:.lab:hidden/versions", 200, "[1]"},
		{"connect GET /connectors", 200, `["other"]`},
		{"console GET /api/clusters/-/activity", 200, `"logged"`},
		{`balancer POST /moldau/execute {"kind":"rebalance","Kind":"new-broker"}`, 400, twice},
	})

	_, clusters := s.request("bob", "rest GET /v3/clusters")
	_, id, _ := strings.Cut(clusters, `"cluster_id":"`)
	id, _, _ = strings.Cut(id, `"`)
	create := "rest POST /v3/clusters/" + id + "/topics "
	s.expectAll("bob", []expectation{
		{create + `{"topic_name":"mine","topic_name":"theirs"}`, 403, ""},
		{create + `{"topic_name":"mine","Topic_Name":"theirs"}`, 400, "Topic_Name"},
	})
}

// A producer registers compatible schemas, and changes nothing else.
func TestProducerOnlyRegistersSchemas(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	s.moldau("acl", "add", "--allow", "bob", "--producer", "--topic", "orders")
	const versions = "registry POST /subjects/orders-value/versions"
	const rules = `"ruleSet":{"domainRules":[{"name":"r","kind":"TRANSFORM","type":"ENCRYPT","mode":"WRITEREAD"}]}`
	const tags = `"metadata":{"tags":{"a":["PII"]}}`
	s.prepare(
		`registry PUT /config/orders-value {"compatibility":"BACKWARD"}`,
		versions+` {"schema":"\"int\"",`+rules+","+tags+"}",
	)
	const configure = "describe,alter-configs --topic _schemas/orders-value"
	s.expectAll("bob", []expectation{
		{versions + ` {"schema":"\"long\""}`, 200, "ENCRYPT"},
		{versions + ` {"schema":"\"float\"",` + rules + "," + tags + "}", 200, `"version":3`},
		{versions + ` {"schema":"\"string\""}`, 409, ""},
		{versions + `?force=true {"schema":"\"string\""}`, 403, configure},
		{versions + ` {"schema":"\"double\"","ruleSet":{}}`, 403, configure},
		{versions + ` {"schema":"\"double\"","metadata":{}}`, 403, configure},
		{versions + `/1/tags {"rulesToRemove":["r"]}`, 403, configure},
		{`registry PUT /config/orders-value {"compatibility":"NONE"}`, 403, configure},
		{"registry DELETE /config/orders-value", 403, configure},
		{`registry PUT /mode/orders-value {"mode":"IMPORT"}`, 403, configure},
		{"registry DELETE /subjects/orders-value", 403, "delete --topic _schemas/orders-value"},
		{"registry DELETE /subjects/orders-value/versions/1", 403, "delete --topic _schemas/orders-value"},
		{"registry GET /config/orders-value", 200, "BACKWARD"},
	})
}
