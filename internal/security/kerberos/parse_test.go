package kerberos

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

func TestRules(t *testing.T) {
	for _, c := range []struct{ rules, name, want string }{
		{"DEFAULT", "alice@R", "alice"},
		{"DEFAULT", "kafka/host@R", "kafka"},
		{"DEFAULT", "alice@OTHER", "no rule"},
		{"DEFAULT", "a/b/c@R", "is not supported"},
		{`RULE:[1:$1](App\..*)s/App\.(.*)/$1/g, DEFAULT`, "App.service-name@R", "service-name"},
		{`RULE:[2:$1](App\..*)s/App\.(.*)/$1x/`, "App.one/host@R", "onex"},
		{`RULE:[1:$1](lic)`, "alice@R", "no rule"},
		{`RULE:[1:$1](a|alice)`, "alice@R", "alice"},
		{`RULE:[1:$1](a|b)`, "alice@R", "no rule"},
		{`RULE:[1:$1]/L`, "Alice@OTHER", "alice"},
		{`RULE:[2:$1.$2]s/\./_/U`, "a/b.c@R", "A_B.C"},
		{`RULE:[2:$1.$2]s/\./\$/g`, "a/b.c@R", "a$b$c"},
		{`RULE:[1:$1@$0]`, "alice@R", "must not be empty or contain"},
		{`RULE:[1:$1]s/.*//`, "alice@R", "must not be empty or contain"},
		{`RULE:[1:$2]`, "alice@R", "only $0 to $1"},
		{`RULE:[1:$1]s/a/$1/`, "alice@R", "only $0 to $0"},
		{`RULE:[1:$1](.*)s/a/b/x`, "alice@R", "invalid rule"},
		{`default`, "alice@R", "invalid rule"},
		{``, "alice@R", "invalid rule"},
	} {
		p, _ := parsePrincipal(c.name, "")
		rules, err := parseRules(c.rules, "R")
		got := ""
		if err == nil {
			got, err = rules.user(p)
		}
		if err == nil && got != c.want || err != nil && !(strings.Contains(c.want, " ") && strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s maps %s to %q, %v; want %q", c.rules, c.name, got, err, c.want)
		}
	}
	rules, _ := parseRules(`RULE:[1:$1@$0](.*@R.*)s/@.*//`, "R")
	if name, err := rules.user(principal{[]string{"admin@R"}, "OTHER"}); err == nil {
		t.Errorf("a principal with @ in its name became %s", name)
	}
}

// fakeHost returns a host with fixed files, a fixed clock and no network.
func fakeHost(files map[string]string) Host {
	return Host{
		Now: func() time.Time { return time.Unix(1_800_000_000, 0).UTC() }, Random: func(b []byte) { clear(b) }, Getenv: func(string) string { return "" },
		ReadDir: func(string) ([]string, error) { return []string{"a.conf", "a.conf.bak", "b"}, nil },
		ReadFile: func(name string) ([]byte, error) {
			if text, ok := files[name]; ok {
				return []byte(text), nil
			}
			return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		},
	}
}

const sampleConfig = "\ufeff# comment\r\nincludedir /d\r\n[libdefaults]\r\n default_realm = B\r\n clockskew = 60\r\n dns_lookup_kdc = no\r\n" +
	"[realms]\r\n A = {\r\n  kdc = one\r\n  auth_to_local_names = {\r\n   x = y\r\n  }\r\n  kdc = tcp/two:750\r\n  kdc = [::1]\r\n }\r\n"

func TestProfile(t *testing.T) {
	files := map[string]string{
		defaultConfigFile: sampleConfig, "/d/a.conf": "[libdefaults]\ndefault_realm = A",
		"/d/b": "[domain_realm]\n.example.com = A\nx.example.com = X",
	}
	p, err := loadProfile(fakeHost(files))
	if err != nil {
		t.Fatal(err)
	}
	skew, _ := p.clockSkew()
	got := fmt.Sprintln(p.defaultRealm(), skew, p.usesDNS(), p.kdcs("A"), p.realmOf("a.b.example.com"), p.realmOf("x.example.com"), p.realmOf("example.org") == "")
	if want := "A 1m0s false [one:88 two:750 [::1]:88] A X true\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	files["/d/b"] = "includedir /d"
	if _, err := loadProfile(fakeHost(files)); err == nil {
		t.Error("an include cycle is accepted")
	}
}

func TestParseLogin(t *testing.T) {
	for want, options := range map[string]map[string]string{
		"{a k false  kafka}":                  {"useKeyTab": "true", "keyTab": "file:k", "principal": "a", "serviceName": "kafka"},
		"{  true c kafka}":                    {"useTicketCache": "TRUE", "ticketCache": "c"},
		"requires a keytab or a ticket cache": {"useKeyTab": "false", "keyTab": "k", "principal": "a"},
		"no principal":                        {"keyTab": "k"},
		`is "other"`:                          {"useTicketCache": "true", "serviceName": "other"},
	} {
		if got := fmt.Sprint(ParseLogin(options, "kafka")); !strings.Contains(got, want) {
			t.Errorf("%v: got %s, want %s", options, got, want)
		}
	}
}

func testKey(fill byte) types.EncryptionKey {
	return types.EncryptionKey{KeyType: 17, KeyValue: bytes.Repeat([]byte{fill}, 16)}
}

// sampleKeytab has a deleted entry and testKey(1) for kafka/a@R with version 300.
func sampleKeytab() []byte {
	entry := slices.Concat([]byte("\x00\x02\x00\x01R\x00\x05kafka\x00\x01a\x00\x00\x00\x01\x00\x00\x00\x00\x2c\x00\x11\x00\x10"), testKey(1).KeyValue, []byte{0, 0, 1, 44})
	return append(binary.BigEndian.AppendUint32([]byte{5, 2, 0xff, 0xff, 0xff, 0xfe, 0, 0}, uint32(len(entry))), entry...)
}

func sampleAcceptor(t testing.TB) *Acceptor {
	a, err := NewAcceptor(AcceptorConfig{
		Host: fakeHost(map[string]string{"k": string(sampleKeytab())}), Login: Login{Principal: "kafka/a@R", Keytab: "k"}, Rules: "DEFAULT", Replays: &ReplayCache{},
	})
	if err != nil || a.keys[0].version != 300 {
		t.Fatal(a, err)
	}
	return a
}

// sampleClient returns a client with a ticket for sampleAcceptor. change modifies the ticket.
func sampleClient(t testing.TB, change func(*messages.EncTicketPart)) *Client {
	h, alice, broker := fakeHost(nil), principal{[]string{"alice"}, "R"}, principal{[]string{"kafka", "a"}, "R"}
	part := messages.EncTicketPart{Flags: types.NewKrbFlags(), Key: testKey(2), CRealm: "R", CName: alice.wire(), AuthTime: h.Now(), EndTime: h.Now().Add(time.Hour)}
	change(&part)
	plaintext, err := asn1.Marshal(part)
	sealed, err2 := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plaintext, asnAppTag.EncTicketPart), testKey(1), keyusage.KDC_REP_TICKET, 300)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	ticket := messages.Ticket{TktVNO: 5, Realm: "R", SName: broker.wire(), EncPart: sealed}
	return &Client{host: h, ticket: &serviceTicket{credential: credential{client: alice, server: broker, ticket: ticket, key: testKey(2)}}}
}

func TestTicketChecks(t *testing.T) {
	for want, change := range map[string]func(*messages.EncTicketPart){
		"<nil>":                        func(*messages.EncTicketPart) {},
		"names another principal":      func(p *messages.EncTicketPart) { p.CName.NameString = []string{"bob"} },
		"has not been validated":       func(p *messages.EncTicketPart) { types.SetFlag(&p.Flags, flags.Invalid) },
		"has not checked that path":    func(p *messages.EncTicketPart) { p.Transited.Contents = []byte("X") },
		"cannot decrypt the authentic": func(p *messages.EncTicketPart) { p.Key = testKey(3) },
		"(RC4) is not supported":       func(p *messages.EncTicketPart) { p.Key.KeyType = 23 },
	} {
		token, _, _ := sampleClient(t, change).Step(nil)
		if _, _, err := sampleAcceptor(t).NewServer().Step(token); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// Windows rotates its Wrap tokens, and a peer may encrypt them.
func TestUnwrapVariants(t *testing.T) {
	client, server := gssContext{key: testKey(1)}, gssContext{key: testKey(1), acceptor: true}
	plain, _ := client.wrap([]byte(noSecurityLayer))
	header := []byte{5, 4, wrapSealed, 0xff, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	sealed, _ := crypto.GetEncryptedData(slices.Concat([]byte(noSecurityLayer+"x"), header), testKey(1), wrapUsage(false), 0)
	for _, token := range [][]byte{plain, append(header, sealed.Cipher...)} {
		cut := len(token) - 12
		rotated := slices.Concat(token[:wrapHeaderBytes], token[cut:], token[wrapHeaderBytes:cut])
		rotated[7] = 12
		if err := errors.Join(server.unwrapLayers(token), server.unwrapLayers(rotated)); err != nil {
			t.Errorf("%x: %v", token, err)
		}
		if client.unwrapLayers(token) == nil {
			t.Errorf("the sender accepts its own token %x", token)
		}
	}
	if token, _ := client.wrap([]byte{4, 0, 0, 0}); server.unwrapLayers(token) == nil {
		t.Error("a client that selects encryption is accepted")
	}
}

func TestReplayCacheForgets(t *testing.T) {
	var c ReplayCache
	now := fakeHost(nil).Now()
	for i := range 100 {
		now = now.Add(time.Minute)
		if err := c.add([]byte{byte(i)}, now.Add(defaultClockSkew), now); err != nil || len(c.byMinute) > 7 {
			t.Fatalf("minute %d: %d groups, %v", i, len(c.byMinute), err)
		}
	}
}

// No first token crashes the server, or authenticates without the last message.
func FuzzServer(f *testing.F) {
	valid, _, _ := sampleClient(f, func(*messages.EncTicketPart) {}).Step(nil)
	var req messages.APReq
	if message, _ := unframe(tokenAPReq, valid); req.Unmarshal(message) != nil {
		f.Fatal("the seed is malformed")
	}
	f.Add(valid)
	req.Ticket.EncPart.Cipher = []byte{1} // too short for gokrb5
	message, _ := req.Marshal()
	short, _ := frame(tokenAPReq, message)
	f.Add(short)
	a := sampleAcceptor(f)
	f.Fuzz(func(t *testing.T, token []byte) {
		a.cfg.Replays = &ReplayCache{}
		s := a.NewServer()
		for range 4 {
			if _, done, _ := s.Step(token); done || s.User() != "" {
				t.Fatal("one repeated token authenticates")
			}
		}
		if s.user != "" && s.user != "alice" {
			t.Fatalf("the ticket names %s", s.user)
		}
	})
}

func FuzzClient(f *testing.F) {
	token, _, _ := sampleClient(f, func(*messages.EncTicketPart) {}).Step(nil)
	proof, _, _ := sampleAcceptor(f).NewServer().Step(token)
	f.Add(proof)
	f.Fuzz(func(t *testing.T, response []byte) {
		c := &Client{ticket: &serviceTicket{credential: credential{key: testKey(9)}}, next: stepMutual}
		if _, _, err := c.Step(response); err == nil {
			t.Fatal("a server without the session key is accepted")
		}
		var rep messages.TGSRep
		if rep.Unmarshal(response) == nil {
			_, _ = openReply(&rep.KDCRepFields, testKey(9), 8, 0)
		}
		_ = new(kdcError).Unmarshal(response)
		preferredType(response)
	})
}

func FuzzUnwrap(f *testing.F) {
	valid, _ := (&gssContext{key: testKey(1)}).wrap([]byte(noSecurityLayer))
	f.Add(valid)
	f.Fuzz(func(t *testing.T, token []byte) {
		if payload, err := (&gssContext{key: testKey(1), acceptor: true}).unwrap(token); err == nil && string(payload) != noSecurityLayer {
			t.Fatalf("the forged payload %q is accepted", payload)
		}
	})
}

func FuzzKeytab(f *testing.F) {
	f.Add(sampleKeytab())
	f.Add([]byte{5, 2, 0x80, 0, 0, 0})
	f.Fuzz(func(t *testing.T, file []byte) {
		keys, err := readKeys(fakeHost(map[string]string{"k": string(file)}), "k", nil)
		if err == nil && checkKey(keys[0].key) != nil {
			t.Fatal("an unusable key is returned")
		}
	})
}

func FuzzCredentialCache(f *testing.F) {
	name := "\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01R\x00\x00\x00\x01a"
	granter := "\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x01R\x00\x00\x00\x06krbtgt\x00\x00\x00\x01R"
	ticket, _ := sampleClient(f, func(*messages.EncTicketPart) {}).ticket.ticket.Marshal()
	seed := binary.BigEndian.AppendUint32([]byte("\x05\x04\x00\x00"+name+name+granter+strings.Repeat("\x00", 35)), uint32(len(ticket)))
	seed = slices.Concat(seed, ticket, make([]byte, 4))
	if _, err := parseCache(seed); err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, file []byte) {
		if tgt, err := parseCache(file); (tgt == nil) == (err == nil) {
			t.Fatal(tgt, err)
		}
	})
}

func FuzzProfile(f *testing.F) {
	f.Add(sampleConfig, "a.example.com")
	f.Fuzz(func(t *testing.T, text, host string) {
		if p, err := loadProfile(fakeHost(map[string]string{defaultConfigFile: text, "/d/a.conf": "", "/d/b": ""})); err == nil {
			p.kdcs(p.realmOf(host))
			if skew, err := p.clockSkew(); err == nil && skew <= 0 {
				t.Fatal(skew)
			}
		}
	})
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:[2:$1@$0](.*@R)s/(.*)@.*/$1/g/L,DEFAULT`, "kafka/a@R")
	f.Fuzz(func(t *testing.T, text, name string) {
		rules, err := parseRules(text, "R")
		p, err2 := parsePrincipal(name, "R")
		if err != nil || err2 != nil {
			return
		}
		if user, err := rules.user(p); err == nil && (user == "" || strings.ContainsAny(user, "/@")) {
			t.Fatalf("%s maps %s to %q", text, name, user)
		}
	})
}
