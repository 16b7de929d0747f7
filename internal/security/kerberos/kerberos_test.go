package kerberos_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/security/kerberos"
	"github.com/moldau/moldau/internal/security/kerberos/kdctest"
	"github.com/moldau/moldau/internal/security/kerberos/system"
)

// side is a host with a test KDC and a clock that the test can shift.
type side struct {
	kerberos.Host
	shift   time.Duration
	calls   int
	kdcDown bool
	env     map[string]string
}

func newSide(k *kdctest.KDC) *side {
	s := &side{Host: system.Host(), env: map[string]string{"KRB5_CONFIG": k.Config, "KRB5CCNAME": "FILE:" + k.Path("ccache")}}
	call := s.CallKDC
	s.Now = func() time.Time { return time.Now().Add(s.shift) }
	s.Getenv = func(name string) string { return s.env[name] }
	s.FindKDCs = func(context.Context, string) ([]string, error) { panic("DNS lookups are disabled") }
	s.CallKDC = func(ctx context.Context, address string, request []byte) ([]byte, error) {
		if s.calls++; s.kdcDown {
			return nil, errors.New("connection refused")
		}
		return call(ctx, address, request)
	}
	return s
}

func (s *side) acceptor(t *testing.T, principal, keytab, rules string, reloads *[]string) *kerberos.Acceptor {
	t.Helper()
	a, err := kerberos.NewAcceptor(kerberos.AcceptorConfig{
		Host: s.Host, Login: kerberos.Login{Principal: principal, Keytab: keytab}, Rules: rules, Replays: &kerberos.ReplayCache{},
		OnReload: func(version uint32, err error) { *reloads = append(*reloads, fmt.Sprint(version, err != nil)) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func (s *side) initiator(t *testing.T, principal, keytab string) *kerberos.Initiator {
	t.Helper()
	i, err := kerberos.NewInitiator(s.Host, kerberos.Login{Principal: principal, Keytab: keytab, UseCache: keytab == "", Service: "kafka"})
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// exchange authenticates to the broker on a host, and returns "user NAME" or the error.
func exchange(i *kerberos.Initiator, a *kerberos.Acceptor, host string) string {
	client, err := i.NewClient(context.Background(), host)
	if err != nil {
		return err.Error()
	}
	server := a.NewServer()
	var message []byte
	for done := false; !done; {
		if message, _, err = client.Step(message); err == nil {
			message, done, err = server.Step(message)
		}
		if err != nil {
			return err.Error() + server.User()
		}
	}
	return "user " + server.User()
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestEncryptionTypes(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	s := newSide(k)
	for _, kind := range []string{"aes128-cts-hmac-sha1-96", "aes256-cts-hmac-sha1-96", "aes128-cts-hmac-sha256-128", "aes256-cts-hmac-sha384-192"} {
		a := s.acceptor(t, "kafka/"+kind, k.Add("kafka/"+kind, "-e", kind), "DEFAULT", nil)
		k.Admin("setstr", "kafka/"+kind, "session_enctypes", kind)
		i := s.initiator(t, kind, k.Add(kind, "-e", kind, "+requires_preauth"))
		expect(t, kind, exchange(i, a, strings.ToUpper(kind)+"."), "user "+kind)
	}
	_, err := kerberos.NewInitiator(s.Host, kerberos.Login{Principal: "old", Keytab: k.Add("old", "-e", "camellia128-cts-cmac"), Service: "kafka"})
	expect(t, "a keytab without AES", fmt.Sprint(err), "has no AES key")
}

func TestErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	broker, client := newSide(k), newSide(k)
	keytab, alice := k.Add("kafka/a"), k.Add("alice", "+requires_preauth", "-maxlife", "1h")
	a, i := broker.acceptor(t, "kafka/a", keytab, "DEFAULT", nil), client.initiator(t, "alice", alice)
	expect(t, "a valid ticket", exchange(i, a, "a"), "user alice")
	k.Add("kafka/b")
	expect(t, "a ticket for another broker", exchange(i, a, "b"), "wrong service principal: the ticket is for kafka/b@EXAMPLE.COM, but this listener is [kafka/a@EXAMPLE.COM]")
	expect(t, "an unknown broker", exchange(i, a, "c"), "ticket for kafka/c@EXAMPLE.COM: the KDC does not know this service principal")
	expect(t, "no rule", exchange(i, broker.acceptor(t, "*", keytab, "RULE:[2:$1]", nil), "a"), "no rule in sasl.kerberos.principal.to.local.rules applies to alice@EXAMPLE.COM")
	for shift, want := range map[time.Duration]string{-20 * time.Minute: "clock skew too great", 20 * time.Minute: "clock skew too great", 4 * time.Minute: "user alice"} {
		broker.shift = shift
		expect(t, fmt.Sprint("the broker's clock is off by ", shift), exchange(client.initiator(t, "alice", alice), a, "a"), want)
	}
	for shift, want := range map[time.Duration]string{2 * time.Hour: "the ticket of alice@EXAMPLE.COM expired at", -time.Hour: "is not valid before"} {
		client.shift = 0
		c, err := client.initiator(t, "alice", alice).NewClient(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		client.shift, broker.shift = shift, shift
		token, _, _ := c.Step(nil)
		_, _, err = a.NewServer().Step(token)
		expect(t, fmt.Sprint("a ticket after ", shift), fmt.Sprint(err), want)
	}
	client.shift, broker.shift = time.Hour, 0
	expect(t, "the client's clock is ahead", exchange(client.initiator(t, "alice", alice), a, "a"), "clock skew too great: the KDC's time is")
	client.shift = 0
	k.Admin("cpw", "-randkey", "alice")
	expect(t, "a stale client keytab", exchange(client.initiator(t, "alice", alice), a, "a"), "the keytab may have an old key version")
	_, err := kerberos.NewInitiator(client.Host, kerberos.Login{Principal: "bob", Keytab: alice, Service: "kafka"})
	expect(t, "another principal's keytab", fmt.Sprint(err), "has no key for bob@EXAMPLE.COM, only for [alice@EXAMPLE.COM]")
	other := kdctest.Start(t, "EXAMPLE.COM")
	other.Add("kafka/a")
	expect(t, "a ticket of another KDC", exchange(newSide(other).initiator(t, "eve", other.Add("eve")), a, "a"), "the broker's keytab does not match the KDC that issued the ticket")
}

func TestReplaysAndMutualAuthentication(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	s, keytab := newSide(k), k.Add("kafka/a")
	a, i := s.acceptor(t, "kafka/a", keytab, "DEFAULT", nil), s.initiator(t, "alice", k.Add("alice"))
	start := func() (*kerberos.Client, []byte) {
		c, err := i.NewClient(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		token, _, _ := c.Step(nil)
		return c, token
	}
	client, request := start()
	server := a.NewServer()
	proof, _, _ := server.Step(request)
	empty, _, _ := client.Step(proof)
	offer, _, _ := server.Step(empty)
	last, _, _ := client.Step(offer)
	if server.User() != "" {
		t.Error("the server has a user before the last message")
	}
	if _, done, err := server.Step(last); !done || err != nil {
		t.Fatal(done, err)
	}
	s.shift = 4 * time.Minute
	_, _, err := a.NewServer().Step(request)
	expect(t, "a replay", fmt.Sprint(err), "is a replay")

	server = s.acceptor(t, "kafka/a", keytab, "DEFAULT", nil).NewServer()
	for _, message := range [][]byte{request, empty, last} {
		_, _, err = server.Step(message)
	}
	expect(t, "a replay after a restart", fmt.Sprint(err), "wrong checksum")

	for what, response := range map[string][]byte{"an old AP-REP": proof, "no AP-REP": offer, "an empty response": nil} {
		client, _ = start()
		_, _, err = client.Step(response)
		expect(t, what, fmt.Sprint(err), "mutual authentication failed")
	}
}

func TestKeyRotation(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	s, keytab, alice := newSide(k), k.Add("kafka/a"), k.Add("alice")
	var reloads []string
	a, old := s.acceptor(t, "kafka/a", keytab, "DEFAULT", &reloads), s.initiator(t, "alice", alice)
	expect(t, "before", exchange(old, a, "a"), "user alice")
	k.Admin("cpw", "-randkey", "kafka/a")
	expect(t, "only the KDC has the new key", exchange(s.initiator(t, "alice", alice), a, "a"), "uses key version 2, but the newest key version in the broker's keytab is 1")
	k.Admin("ktadd", "-norandkey", "-k", keytab, "kafka/a")
	expect(t, "a new ticket", exchange(s.initiator(t, "alice", alice), a, "a"), "user alice")
	expect(t, "an old ticket", exchange(old, a, "a"), "user alice")
	k.Admin("ktremove", "-k", keytab, "kafka/a", "old")
	expect(t, "an old ticket without its key", exchange(old, a, "a"), "uses the old key version 1, and the broker's keytab has version 2")
	s.shift = 2 * time.Second
	expect(t, "the client replaces a rejected ticket", exchange(old, a, "a"), "user alice")
	if err := os.WriteFile(keytab, []byte{5, 2, 0}, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		expect(t, "a partly written keytab", exchange(old, a, "a"), "user alice")
	}
	expect(t, "reloads", fmt.Sprint(reloads), "[2 false 2 false 2 true]")
}

func TestTicketsAreCachedAndRenewed(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	s := newSide(k)
	a, i := s.acceptor(t, "kafka/a", k.Add("kafka/a"), "DEFAULT", nil), s.initiator(t, "alice", k.Add("alice", "-maxlife", "1h"))
	for _, s.shift = range []time.Duration{0, time.Minute, 30 * time.Minute} {
		expect(t, "a fresh ticket", exchange(i, a, "a"), "user alice")
	}
	if s.calls != 2 {
		t.Errorf("three connections sent %d requests to the KDC, want 2", s.calls)
	}
	s.kdcDown, s.shift = true, 50*time.Minute
	if expect(t, "the KDC is down and the ticket is valid", exchange(i, a, "a"), "user alice"); s.calls != 3 {
		t.Errorf("%d requests to the KDC, want one attempt to renew", s.calls)
	}
	s.shift = 2 * time.Hour
	expect(t, "the KDC is down and the ticket has expired", exchange(i, a, "a"), "no KDC of realm EXAMPLE.COM responded")
}

func TestTicketCache(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	s := newSide(k)
	a := s.acceptor(t, "kafka/a", k.Add("kafka/a"), "DEFAULT", nil)
	problem := func(principal string) string {
		_, err := kerberos.NewInitiator(s.Host, kerberos.Login{Principal: principal, UseCache: true, Service: "kafka"})
		return fmt.Sprint(err)
	}
	expect(t, "before kinit", problem(""), "no Kerberos ticket: run kinit")
	k.Run("kinit", "-l", "1h", "-k", "-t", k.Add("alice", "+requires_preauth"), "alice")
	expect(t, "after kinit", exchange(s.initiator(t, "", ""), a, "a"), "user alice")
	expect(t, "another principal", problem("bob"), "belongs to alice@EXAMPLE.COM, not to bob@EXAMPLE.COM")
	s.shift = 2 * time.Hour
	expect(t, "later", problem(""), "expired at")
	s.env["KRB5CCNAME"] = "KEYRING:persistent:0"
	expect(t, "a keyring", problem(""), "type KEYRING are not supported")
}

func TestCrossRealm(t *testing.T) {
	t.Parallel()
	users, servers := kdctest.Start(t, "USERS.EXAMPLE"), kdctest.Start(t, "SERVERS.EXAMPLE")
	for _, k := range []*kdctest.KDC{users, servers} {
		k.Admin("addprinc", "-pw", "trust", "krbtgt/SERVERS.EXAMPLE@USERS.EXAMPLE")
	}
	users.Configure("SERVERS.EXAMPLE = {\nkdc = " + servers.Address + "\n}\n[domain_realm]\n.servers.example = SERVERS.EXAMPLE")
	const host = "a.servers.example"
	i, keytab := newSide(users).initiator(t, "Alice", users.Add("Alice")), servers.Add("kafka/"+host)
	for rules, want := range map[string]string{
		"DEFAULT": "DEFAULT applies only to realm SERVERS.EXAMPLE",
		`RULE:[1:$1@$0](.*@USERS\.EXAMPLE)s/@.*///L, DEFAULT`: "user alice",
	} {
		expect(t, rules, exchange(i, newSide(servers).acceptor(t, "kafka/"+host, keytab, rules, nil), host), want)
	}
}
