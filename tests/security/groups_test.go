package security

import (
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const groupsClaim = "moldau.sasl.oauthbearer.groups.claim.name=groups"

func (p *idp) properties() []string {
	return []string{"sasl.oauthbearer.expected.issuer=" + p.URL, "sasl.oauthbearer.expected.audience=kafka"}
}

// member returns a token with the given value of the claim groups.
func (p *idp) member(t *testing.T, user string, groups any) string {
	return p.sign(t, map[string]any{"iss": p.URL, "aud": "kafka", "sub": user, "groups": groups, "exp": time.Now().Add(time.Hour).Unix()})
}

// rootLogin returns the client properties of a stack's super user.
func rootLogin(prefix string) []string {
	return []string{prefix + "security.protocol=SASL_PLAINTEXT", prefix + "sasl.mechanism=PLAIN", prefix + `sasl.jaas.config=x required username="root" password="` + passwordOf("root") + `";`}
}

// startOAuthNode starts a stack without services that accepts the provider's tokens.
func startOAuthNode(t *testing.T, provider *idp, set ...string) *stack {
	s := &stack{t: t, dir: t.TempDir()}
	set = append(set, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512,OAUTHBEARER",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root;Group:admins", "group.initial.rebalance.delay.ms=0")
	flags := node.SetFlags(append(set, provider.properties()...)...)
	s.node = node.Start(t, node.Options{Flags: append(flags, "--first-user", "root", "--first-user-password-file", s.file("root.password", passwordOf("root")))})
	return s
}

// startWithGroupACLs starts a node on which ops may do everything with topics, and temps nothing.
func startWithGroupACLs(t *testing.T, provider *idp) *stack {
	s := startOAuthNode(t, provider, groupsClaim)
	s.moldau("topic", "create", "orders")
	s.moldau("apply", "--expose-service-state", "-f", s.file("acls.yaml", `
apiVersion: kafka.moldau.io/v1
kind: KafkaACL
metadata: {name: ops}
spec:
  principal: Group:ops
  acls: [{resource: {type: topic, name: "*"}, operations: [All]}]
---
apiVersion: kafka.moldau.io/v1
kind: KafkaACL
metadata: {name: temps}
spec:
  principal: Group:temps
  acls: [{type: deny, resource: {type: topic, name: "*"}, operations: [All]}]
`))
	return s
}

func (s *stack) startBearer(name string, set ...string) *node.ServiceProcess {
	if name == "console" {
		set = append(set, "schema.registry.url=", "connect.url=", "moldau.console.sql.url=")
	}
	return node.StartService(s.t, name, s.node.Kafka, append(append(rootLogin(""), "authentication.method=BEARER"), set...)...)
}

// checkMembers sends a request with several tokens of one user. Only the member of just ops may succeed.
func checkMembers(t *testing.T, provider *idp, method, url, body string) {
	t.Helper()
	for _, c := range []struct {
		groups any
		want   int
	}{{[]string{"ops"}, 200}, {[]string{"ops", "temps"}, 403}, {nil, 403}, {[]any{"ops", 7}, 401}} {
		who := caller{t, &http.Client{Timeout: waitTimeout}, provider.member(t, "alice", c.groups)}
		if status, response := who.do(method, url, body); status != c.want {
			t.Errorf("%s with the groups %v: got %d %s, want %d", url, c.groups, status, response, c.want)
		}
	}
}

func TestUserGroups(t *testing.T) {
	t.Parallel()
	provider := newIDP(t)
	s := startWithGroupACLs(t, provider)
	for flags, want := range map[string]string{
		"--member-of ops":                         "allowed: allow Group:ops all on every topic from any host\n",
		"--member-of ops --member-of Group:temps": "denied: deny Group:temps all on every topic from any host\n",
		"--member-of admins --member-of temps":    "allowed: Group:admins is in super.users\n",
		"":                                        "denied: no ACL allows the operation\nnote: the result differs if the user is in Group:ops (allow Group:ops all on every topic from any host)\n",
	} {
		if got := s.moldau(strings.Fields("acl check --user alice --operation read --topic orders " + flags)...); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
	if out, err := s.run(nil, "tenant", "create", "shop", "--prefix", "shop.", "--member", "Group:ops"); err == nil || !strings.Contains(out, "a group cannot be a member") {
		t.Errorf("a group as a member of a tenant: %v: %s", err, out)
	}

	const api = "/api/clusters/this%20cluster"
	audit := s.file("console.jsonl", "")
	byBrokers := s.startBearer("console").URL + api
	byService := s.startBearer("console", append(provider.properties(), groupsClaim, "moldau.audit.file="+audit)...).URL + api
	checkMembers(t, provider, "GET", byBrokers+"/topics/orders", "")
	checkMembers(t, provider, "GET", byService+"/topics/orders", "")
	wait.Contains(t, waitTimeout, `"groups":"ops;temps"`, func() string {
		text, _ := os.ReadFile(audit)
		return string(text)
	})
	admin := caller{t, &http.Client{Timeout: waitTimeout}, provider.member(t, "ann", "admins")}
	if _, response := admin.do("GET", byBrokers+"/access/may?principal=alice&memberOf=ops&memberOf=temps&operation=read&resource=topic&name=orders", ""); !strings.Contains(response, "deny Group:temps") {
		t.Errorf("the console's check: %s", response)
	}

	// A service that does not read the groups would let a member bypass the denial.
	unaware := s.startBearer("console", provider.properties()...)
	if status, response := admin.do("GET", unaware.URL+api+"/topics", ""); status != http.StatusServiceUnavailable {
		t.Errorf("a service without the claim: %d %s", status, response)
	}
	wait.Contains(t, waitTimeout, "groups.claim.name as on the brokers", unaware.Log)
}

// signIn lets the provider sign in every browser as alice, with the groups in the authorization code.
func (p *idp) signIn(t *testing.T, w http.ResponseWriter, r *http.Request) {
	token := p.member(t, "alice", r.FormValue("code"))
	_ = json.NewEncoder(w).Encode(map[string]any{"access_token": token, "id_token": token, "expires_in": 3600})
}

func TestUserGroupsInServices(t *testing.T) {
	t.Parallel()
	provider := newIDP(t)
	for _, set := range [][]string{nil, append(provider.properties(), groupsClaim)} {
		s := startWithGroupACLs(t, provider)
		registry := s.startBearer("registry", set...).URL
		checkMembers(t, provider, "GET", registry+"/subjects", "")
		checkMembers(t, provider, "GET", s.startBearer("rest", append(set, "schema.registry.url="+registry)...).URL+"/topics/orders", "")
		checkMembers(t, provider, "GET", s.startBearer("connect", set...).URL+"/connectors", "")
		sql := s.startBearer("sql", append(set, "ksql.streams.state.dir="+s.dir)...).URL
		checkMembers(t, provider, "POST", sql+"/ksql", `{"ksql":"CREATE OR REPLACE STREAM s (a INT) WITH (kafka_topic='orders', value_format='JSON');"}`)
		console := s.startBearer("console", append(set, "moldau.console.oidc.issuer="+provider.URL, "moldau.console.oidc.client.id=kafka")...).URL
		for groups, want := range map[string]int{"ops": 200, "ops,temps": 403} {
			jar, _ := cookiejar.New(nil)
			browser := caller{t: t, http: &http.Client{Jar: jar, Timeout: waitTimeout}}
			_, back := browser.do("GET", console+"/api/sign-in/provider", "")
			browser.do("GET", back+"&code="+url.QueryEscape(groups), "")
			if status, response := browser.do("GET", console+"/api/clusters/this%20cluster/topics/orders", ""); status != want {
				t.Errorf("a session of %s with %v: %d %s", groups, set, status, response)
			}
		}
	}
}

// A mirror copies a grant only to a cluster that enforces the denials of groups.
func TestUserGroupsInMirrors(t *testing.T) {
	t.Parallel()
	provider := newIDP(t)
	source := startWithGroupACLs(t, provider)
	source.moldau("acl", "add", "--allow", "alice", "--operation", "read", "--topic", "orders")
	set := append(append(rootLogin(""), rootLogin("source.")...), "source.bootstrap.servers="+source.node.Kafka)
	enforcing, ignoring := startOAuthNode(t, provider, groupsClaim), startOAuthNode(t, provider)
	node.Service(t, "mirror", enforcing.node.Kafka, set...)
	wait.Equal(t, waitTimeout, source.moldau("acl", "list"), func() string { return enforcing.moldau("acl", "list") })
	wait.Contains(t, waitTimeout, "cannot enforce the ACL (deny Group:temps", node.StartService(t, "mirror", ignoring.node.Kafka, set...).Log)
	source.moldau("acl", "add", "--deny", "Group:temps", "--operation", "read", "--topic", "orders") // MirrorMaker copies only literal ACLs
	_, log := source.background("mm2", "mirror maker", append(rootLogin(""), "clusters=a,b", "a->b.enabled=true", "topics=orders", "replication.factor=1",
		"sync.topic.acls.interval.seconds=1", "a.bootstrap.servers="+source.node.Kafka, "b.bootstrap.servers="+ignoring.node.Kafka)...)
	wait.Contains(t, waitTimeout, "the grants on [a.orders] are not copied", log)
	if list := ignoring.moldau("acl", "list"); strings.Contains(list, "ALLOW") {
		t.Errorf("a target without groups has:\n%s", list)
	}
}
