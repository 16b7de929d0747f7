package security

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	krb5client "github.com/jcmturner/gokrb5/v8/client"
	krb5config "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"github.com/moldau/moldau/internal/security/kerberos/kdctest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// kerberized is a node with topic t, and the credential caches of its user alice.
type kerberized struct {
	*node.Node
	kdc             *kdctest.KDC
	sh              terminal
	address, keytab string
}

// ticketCases lists a credential cache, a service name, and the broker's reason to reject them.
var ticketCases = []struct{ cache, service, rejection string }{
	{"valid", "kafka", ""},
	{"valid", "other", "wrong service principal: the ticket is for other/localhost@EXAMPLE.COM"},
	{"expired", "kafka", "the ticket of alice@EXAMPLE.COM expired at"},
}

func startKerberized(t *testing.T) kerberized {
	k, port := kdctest.Start(t, "EXAMPLE.COM"), strconv.Itoa(ports.Number(t))
	c := kerberized{kdc: k, sh: newTerminal(t, k.Env()...), address: "localhost:" + port, keytab: k.Add("alice", "+requires_preauth")}
	c.Node = node.Start(t, kerberosNode(k, port, k.Add("kafka/localhost"), "connections.max.reauth.ms=3600000"))
	k.Add("other/localhost")
	c.sh.run("moldau topic create t --user alice --keytab " + c.keytab + " -b " + c.address)
	kinit := func(cache string, args ...string) []byte {
		k.Run("kinit", append(args, "-c", k.Path(cache), "-k", "-t", c.keytab, "alice")...)
		b, err := os.ReadFile(k.Path(cache))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	// The KDC issues tickets with a negative lifetime. Clients do not send a ticket that their cache
	// marks as expired, so the cache "expired" states a later time than the ticket does.
	valid, service := kinit("valid"), kinit("service", "-l", "-20m", "-S", "kafka/localhost")
	kinit("expired-tgt", "-l", "-20m")
	stamp := func(at time.Time) []byte { return binary.BigEndian.AppendUint32(nil, uint32(at.Unix())) }
	service = bytes.Replace(service, stamp(c.load(t, "service").GetEntries()[0].EndTime), stamp(time.Now().Add(time.Hour)), 1)
	_, entries, _ := bytes.Cut(service, []byte("alice")) // the header ends with the cache's principal
	if err := os.WriteFile(k.Path("expired"), append(valid, entries...), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c kerberized) load(t *testing.T, cache string) *credentials.CCache {
	loaded, err := credentials.LoadCCache(c.kdc.Path(cache))
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

func TestFranzGoWithKerberos(t *testing.T) {
	t.Parallel()
	c := startKerberized(t)
	config, err := krb5config.Load(c.kdc.Config)
	if err != nil {
		t.Fatal(err)
	}
	produce := func(cache, service string, more ...kgo.Opt) error {
		login, err := krb5client.NewFromCCache(c.load(t, cache), config)
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(append(more, kgo.SeedBrokers(c.address), kgo.SASL(kerberos.Auth{Client: login, Service: service}.AsMechanismWithClose()))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.Ping(t.Context()); err != nil {
			return err
		}
		return client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("tea")}).FirstErr()
	}
	for _, want := range ticketCases {
		if err := produce(want.cache, want.service); (err == nil) != (want.rejection == "") || !strings.Contains(fmt.Sprint(err), want.rejection) {
			t.Errorf("%+v: got %v", want, err)
		}
	}
	raw := kversion.Stable() // version 0 of SaslHandshake is followed by tokens without a request header
	raw.SetMaxKeyVersion(17, 0)
	if err := produce("valid", "kafka", kgo.MaxVersions(raw)); err != nil {
		t.Errorf("SaslHandshake v0: %v", err)
	}
}

// librdkafka uses Cyrus SASL and MIT's GSSAPI library, which require mutual authentication.
func TestLibrdkafkaWithKerberos(t *testing.T) {
	t.Parallel()
	peer.Program(t, "kcat")
	c := startKerberized(t)
	for _, want := range ticketCases {
		kcat := fmt.Sprintf("KRB5CCNAME=FILE:%s kcat -b %s -t t -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=GSSAPI -X sasl.kerberos.service.name=%s -X sasl.kerberos.min.time.before.relogin=0 -X broker.address.family=v4",
			c.kdc.Path(want.cache), c.address, want.service)
		if want.rejection != "" {
			c.sh.fails("echo tea | "+kcat+" -P -m 60", want.rejection)
		} else if out, err := c.sh.try("echo tea | " + kcat + " -P -m 60; " + kcat + " -C -c 1 -m 60"); strings.Contains(out, "No worthy mechs") {
			peer.Skip(t, "libsasl2-modules-gssapi-mit", "not installed")
		} else if err != nil || !strings.Contains(out, "tea") {
			t.Errorf("a valid ticket: %v\n%s", err, out)
		}
	}
}

func TestJavaWithKerberos(t *testing.T) {
	peer.Heavy(t)
	jars, c := kafkajvm.Tools(t), startKerberized(t)
	cache := func(name string) string {
		return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true doNotPrompt=true ticketCache="%s";`, c.kdc.Path(name))
	}
	cases := map[string]struct{ jaas, more, want string }{
		"keytab":  {c.kdc.JAAS("alice", c.keytab), "", "ok"},
		"cache":   {cache("valid"), "", "ok"},
		"wrong":   {c.kdc.JAAS("alice", c.keytab), "sasl.kerberos.service.name=other", ticketCases[1].rejection},
		"expired": {cache("expired-tgt"), "", "LoginException"}, // Java ignores cached service tickets, and rejects the TGT itself
	}
	for name, want := range cases {
		file := c.sh.write(name, "bootstrap.servers="+c.address+"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config="+want.jaas+"\n"+want.more)
		cmd := jars.Command("testdata/Clients.java", file)
		cmd.Env = append(c.sh.env, "JAVA_TOOL_OPTIONS=-Djava.security.krb5.conf="+c.kdc.Config)
		out, err := cmd.Output()
		for _, client := range []string{"admin", "producer", "consumer"} {
			_, outcome, _ := strings.Cut(string(out), name+"\t"+client+"\t")
			if outcome, _, _ = strings.Cut(outcome, "\n"); err != nil || !strings.Contains(outcome, want.want) || want.want == "ok" && outcome != "ok" {
				t.Errorf("%s, %s: got %q, %v; want %q", name, client, outcome, err, want.want)
			}
		}
	}
}
