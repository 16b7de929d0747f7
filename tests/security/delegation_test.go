package security

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// tokenSettings are valid for Moldau and for Kafka. Every user's password is "secret".
var tokenSettings = []string{
	"sasl.mechanism.inter.broker.protocol=PLAIN", "inter.broker.listener.name=PLAINTEXT",
	`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret" user_root="secret" user_alice="secret" user_bob="secret" user_eve="secret";`,
	"listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root;User:ANONYMOUS",
}

func startWithTokens(t *testing.T, more ...string) *node.Node {
	flags := []string{"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"}
	for _, s := range append(more, tokenSettings...) {
		flags = append(flags, "--set", strings.TrimSpace(s))
	}
	return node.Start(t, node.Options{Flags: flags})
}

func tokenTerminal(t *testing.T, address string) terminal {
	return newTerminal(t, "MOLDAU_BROKERS="+address, "MOLDAU_USER=root", "MOLDAU_PASSWORD=secret", "MOLDAU_SASL_MECHANISM=PLAIN")
}

func TestDocumentedDelegationTokens(t *testing.T) {
	t.Parallel()
	blocks, audit := pageBlocks(t, "use-delegation-tokens.md", 4, "mechanisms=", "mechanisms=PLAIN,"), t.TempDir()+"/audit.jsonl"
	n := startWithTokens(t, append(strings.Fields(blocks[0]), "moldau.audit.file="+audit)...)
	sh := tokenTerminal(t, n.Kafka)
	sh.run(strings.Join(blocks[1:], ""))
	const asToken = "env -u MOLDAU_USER moldau --command-config "
	sh.fails(asToken+"job.properties topic list", "invalid credentials")

	var tokens []struct{ ID, HMAC string }
	if err := json.Unmarshal([]byte(sh.run("moldau token create --owner alice --renewer bob --save alice >/dev/null; moldau token list --show-hmac --format json")), &tokens); err != nil || len(tokens) != 1 {
		t.Fatal(tokens, err)
	}
	token := tokens[0]
	sh.fails(asToken+"alice topic create denied", "uthoriz") // the token acts as its owner and not as its requester
	sh.run("moldau acl add --allow alice --operation create --topic mine; " + asToken + "alice topic create mine")
	for _, command := range []string{"token create", "token list"} {
		sh.fails(asToken+"alice "+command, "not with a delegation token")
	}
	sh.fails("sed 's/ tokenauth=.true.//' alice > user; "+asToken+"user topic list", "invalid credentials")
	sh.fails("moldau token create --user eve --owner alice --save none", "requires the CreateTokens permission")
	sh.fails("moldau token create --save alice", "file exists")
	sh.fails("moldau token renew --user eve "+token.ID, "no delegation token with this id")
	sh.fails("moldau token expire "+token.ID, "only the owner and the renewers")
	if out := sh.run("test ! -e none; moldau token list; moldau token list --format json"); !strings.Contains(out, token.ID) || strings.Contains(out, token.HMAC) {
		t.Errorf("the list must have the id and not the HMAC:\n%s", out)
	}
	sh.run("moldau token renew --user bob --for 1ms " + token.ID)
	wait.True(t, waitTimeout, "the token expires before the controller removes it", func() bool {
		out, _ := sh.try(asToken + "alice topic list")
		return strings.Contains(out, "the delegation token has expired")
	})
	for _, want := range []string{`\nmoldau_delegation_tokens 1\n`, `successful_authentication_total\{listener="PLAINTEXT",mechanism="SCRAM-SHA-512"\} [1-9]`} {
		if !regexp.MustCompile(want).MatchString(httpBody(t, "http://"+n.HTTP+"/metrics")) {
			t.Errorf("no metric matches %s", want)
		}
	}
	for principal, request := range map[string]string{"root": "CreateDelegationToken", "bob": "RenewDelegationToken", "alice": "SaslAuthenticate"} {
		entry := fmt.Sprintf(`"principal":"User:%s","host":"127.0.0.1","request":"%s","resource":"DELEGATION_TOKEN","name":"%s"`, principal, request, token.ID)
		wait.True(t, waitTimeout, "the audit log has "+entry, func() bool { return strings.Contains(sh.run("cat "+audit), entry) })
	}
	if text := sh.run("cat "+audit) + n.Log(); strings.Contains(text, token.HMAC) || strings.Contains(text, "openssl-rand") {
		t.Error("a log contains the HMAC or the secret key")
	}
}

func TestDelegationTokensNeedASecretAndAUser(t *testing.T) {
	t.Parallel()
	tokenTerminal(t, startWithTokens(t, "sasl.enabled.mechanisms=PLAIN").Kafka).fails("moldau token create", "set delegation.token.secret.key")
	open := node.Start(t, node.Options{Flags: []string{"--set", "delegation.token.secret.key=secret"}})
	newTerminal(t).fails("moldau token create --owner root -b "+open.Kafka, "require authentication")
}

// tokenSteps are the user, the arguments of kafka-delegation-tokens, and a part of the result. The
// user "token" authenticates with the first token, and HMAC stands for that token's HMAC.
var tokenSteps = [][3]string{
	{"alice", "--create --max-life-time-period -1 --renewer-principal User:bob", "Created delegation token"},
	{"bob", "--describe --owner-principal User:alice", "Total number of tokens : 1"},
	{"alice", "--describe", "Total number of tokens : 0"}, // the tool sends an empty list of owners
	{"eve", "--describe --owner-principal User:alice", "Total number of tokens : 0"},
	{"root", "--describe --owner-principal User:bob", "Total number of tokens : 1"},
	{"root", "--describe --owner-principal User:eve", "Total number of tokens : 0"},
	{"token", "--describe", "UnsupportedByAuthenticationException"},
	{"token", "--create --max-life-time-period -1", "UnsupportedByAuthenticationException"},
	{"token", "--renew --renew-time-period -1 --hmac HMAC", "UnsupportedByAuthenticationException"},
	{"eve", "--create --max-life-time-period -1 --owner-principal User:alice", "DelegationTokenAuthorizationException"},
	{"eve", "--create --max-life-time-period -1 --renewer-principal Group:staff", "InvalidPrincipalTypeException"},
	{"eve", "--renew --renew-time-period -1 --hmac HMAC", "DelegationTokenOwnerMismatchException"},
	{"root", "--expire --expiry-time-period -1 --hmac HMAC", "DelegationTokenOwnerMismatchException"},
	{"bob", "--renew --renew-time-period 600000 --hmac HMAC", "New expiry date"},
	{"bob", "--renew --renew-time-period -1 --hmac AAAA", "DelegationTokenNotFoundException"},
	{"alice", "--expire --expiry-time-period 600000 --hmac HMAC", "New expiry date"},
	{"alice", "--expire --expiry-time-period -1 --hmac HMAC", "New expiry date"},
	{"alice", "--describe --owner-principal User:alice", "Total number of tokens : 0"},
	{"token", "--describe", "SaslAuthenticationException"},
	{"bob", "--create --max-life-time-period 3600000 --owner-principal User:carol", "Created delegation token"},
	{"eve", "--describe --owner-principal User:carol", "Total number of tokens : 1"},
	{"alice", "--describe --owner-principal User:carol", "Total number of tokens : 0"},
}

func TestDelegationTokenToolMatchesKafka(t *testing.T) {
	peer.Heavy(t)
	settings := []string{"delegation.token.secret.key=secret", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512"}
	config := framework.Config{SASL: true, Properties: append(settings, tokenSettings...)}
	theirs := runTokenSteps(t, framework.StartKafka(t, config).Address())
	ours := runTokenSteps(t, framework.StartMoldau(t, config).Address())
	for i, step := range tokenSteps {
		if ours[i] != theirs[i] {
			t.Errorf("%s %s:\nMoldau: %s\nKafka:  %s", step[0], step[1], ours[i], theirs[i])
		}
	}
}

// runTokenSteps returns the result of each step without ids, HMACs and dates.
func runTokenSteps(t *testing.T, address string) (results []string) {
	jars, sh := kafkajvm.Tools(t), tokenTerminal(t, address)
	wait.True(t, waitTimeout, "the ACLs are created", func() bool {
		_, err := sh.try("moldau acl add --allow bob --operation create-tokens --user-principal carol; moldau acl add --allow eve --operation describe-tokens --user-principal carol")
		return err == nil
	})
	row, exception := regexp.MustCompile(`(?m)^([\w-]{22}) +(\S{88}) `), regexp.MustCompile(`org\.apache\.kafka\.common\.errors\.\w+Exception: .*`)
	variable := regexp.MustCompile(`(?m)^[\w-]{22} +\S{88}|tokenId : \S+|hmac *:? *\S+|\d{4}-\d\d-\d\dT\d\d:\d\d`)
	var id, hmac string
	for _, step := range tokenSteps {
		login := fmt.Sprintf("sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=\"secret\";", step[0])
		if step[0] == "token" {
			login = fmt.Sprintf("sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=true;", id, hmac)
		}
		args := append(strings.Fields(strings.Replace(step[1], "HMAC", hmac, 1)), "--bootstrap-server", address, "--command-config", sh.write("client", "security.protocol=SASL_PLAINTEXT\n"+login))
		var out string
		// Kafka applies a change to its brokers after it has responded.
		for attempt := 0; attempt < 5 && !strings.Contains(out, step[2]); attempt++ {
			var err error
			if out, err = jars.Try("", "org.apache.kafka.tools.DelegationTokenCommand", args...); err != nil {
				out = exception.FindString(err.Error())
			}
		}
		if !strings.Contains(out, step[2]) {
			t.Errorf("%s, %q: got %s", address, step, out)
		}
		if m := row.FindStringSubmatch(out); m != nil && id == "" {
			id, hmac = m[1], m[2]
		}
		results = append(results, variable.ReplaceAllString(out, "…"))
	}
	return results
}
