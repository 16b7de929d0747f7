package client

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

// serve starts a server that describes itself as MongoDB 4.2, and returns its address. respond returns
// further fields of the response to a command.
func serve(t *testing.T, respond func(command bson.Doc) []any) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() }) // ends Accept
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go converse(conn, respond)
		}
	}()
	return listener.Addr().String()
}

func converse(conn net.Conn, respond func(bson.Doc) []any) {
	const opReply, opQuery = 1, 2004
	defer conn.Close()
	le := binary.LittleEndian
	for {
		header := make([]byte, 16)
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		body := make([]byte, le.Uint32(header)-16)
		if _, err := io.ReadFull(conn, body); err != nil {
			return
		}
		command, prefix := body[5:], make([]byte, 5)
		if le.Uint32(header[12:]) == opQuery {
			command, prefix = body[4+len("admin.$cmd")+1+8:], le.AppendUint32(make([]byte, 16), 1)
			le.PutUint32(header[12:], opReply)
		}
		fields := respond(command)
		response := bson.D(fields...)
		if len(fields) == 0 || fields[0] != "ok" {
			response = response.With("ok", 1, "ismaster", true, "maxWireVersion", 8, "maxBsonObjectSize", 16<<20, "maxMessageSizeBytes", 48_000_000)
		}
		copy(header[8:12], header[4:8])
		le.PutUint32(header, uint32(16+len(prefix)+len(response)))
		if _, err := conn.Write(append(append(header, prefix...), response...)); err != nil {
			return
		}
	}
}

func tryDial(t *testing.T, uri string, host sdk.Host) error {
	o, err := ParseURI(uri)
	if err != nil {
		t.Fatal(err)
	}
	o.Host = host
	c, err := Dial(t.Context(), o, true)
	c.Close()
	return err
}

// The driver's own parser rejects each of these strings, which stored configurations may have.
func TestSpellings(t *testing.T) {
	address := serve(t, func(bson.Doc) []any { return nil })
	for _, rest := range []string{
		"?appName=a", "/?retryWrites=TRUE&journal=True", "/?readPreferenceTags=dc:a&maxStalenessSeconds=-1", "/?heartbeatFrequencyMS=10&minPoolSize=9&maxPoolSize=1",
		",127.0.0.1:1/?directConnection=true", "/?authMechanism=DEFAULT&authSource=", "/?srvServiceName=other",
	} {
		if err := tryDial(t, "mongodb://"+address+rest, sdk.Host{}); err != nil {
			t.Errorf("%s: %v", rest, err)
		}
	}
}

// Behind a mapped port, a replica set names its member by an address that the worker cannot reach.
func TestMappedPort(t *testing.T) {
	const name = "127.0.0.1:1"
	address := serve(t, func(bson.Doc) []any {
		return []any{"setName", "rs", "me", name, "primary", name, "hosts", bson.A(name)}
	})
	if err := tryDial(t, "mongodb://"+address, sdk.Host{}); err != nil {
		t.Error(err)
	}
}

func TestHostFiles(t *testing.T) {
	refusal := errors.New("outside the allowed directories")
	host := sdk.Host{ReadFile: func(string) ([]byte, error) { return nil, refusal }}
	for _, option := range []string{"tlsCAFile", "tlsCertificateKeyFile"} {
		if err := tryDial(t, "mongodb://127.0.0.1:1/?"+option+"="+t.TempDir(), host); err == nil || !strings.Contains(err.Error(), refusal.Error()) {
			t.Errorf("%s: got %v", option, err)
		}
	}
}

// TestCloudIdentities checks what reaches the server. The environment holds all credentials, so the driver
// asks no metadata service.
func TestCloudIdentities(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("hosttoken"), 0o600); err != nil {
		t.Fatal(err)
	}
	fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
	t.Setenv("AZURE_FEDERATED_TOKEN_FILE", file)
	t.Setenv("AWS_ACCESS_KEY_ID", "HOSTKEY")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hostsecret")
	t.Setenv("AWS_SESSION_TOKEN", "")
	for _, c := range []struct {
		user, query, want string
		identity          bool
	}{
		{"OWNKEY:secret@", "authMechanism=MONGODB-AWS", "Credential=OWNKEY/", false},
		{"", "authMechanism=MONGODB-AWS", "Credential=HOSTKEY/", true},
		{"", "authMechanism=MONGODB-OIDC&authMechanismProperties=ENVIRONMENT:k8s", "hosttoken", true},
	} {
		proofs := make(chan string, 10)
		address := serve(t, func(command bson.Doc) []any {
			payload := bson.Doc(command.Get("payload").Bytes())
			if nonce := payload.Get("r").Bytes(); nonce != nil {
				return []any{"conversationId", 1, "done", false, "payload", []byte(bson.D("s", append(nonce, nonce...), "h", "sts.amazonaws.com"))}
			} else if payload != nil {
				proofs <- payload.Get("a").Text() + payload.Get("jwt").Text()
			}
			return []any{"conversationId", 1, "done", true, "payload", []byte{}}
		})
		uri := "mongodb://" + c.user + address + "/?" + c.query
		if err := tryDial(t, uri, sdk.Host{}); (err != nil) != c.identity || c.identity && len(proofs) > 0 {
			t.Fatalf("%s without consent: %v", c.query, err)
		}
		if err := tryDial(t, uri, sdk.Host{Identity: true}); err != nil || len(proofs) == 0 {
			t.Fatalf("%s: %v", c.query, err)
		}
		if got := <-proofs; !strings.Contains(got, c.want) {
			t.Errorf("%s: the server received %q, want %q", c.query, got, c.want)
		}
	}
}

// The driver does not know EKS Pod Identity. The test does not dial, because without keys the driver would
// ask the instance's metadata service.
func TestPodIdentity(t *testing.T) {
	s := fakeidentity.Start(t)
	fakeidentity.Setenv(t, append(s.Env(), "AWS_CONTAINER_CREDENTIALS_FULL_URI="+s.URL+"/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="+s.TokenFile)...)
	o, err := ParseURI("mongodb://127.0.0.1:1/?authMechanism=MONGODB-AWS")
	if err != nil {
		t.Fatal(err)
	}
	o.Host.Identity = true
	d, err := o.driverOptions(t.Context(), "primary", "")
	if err != nil || d.Auth.Username == "" || !s.Valid(d.Auth.AuthMechanismProperties["AWS_SESSION_TOKEN"]) {
		t.Errorf("the driver has no keys: %v", err)
	}
	s.Fail(503)
	_, err = o.driverOptions(t.Context(), "primary", "")
	if !Transient(err) {
		t.Errorf("an outage: %v", err)
	}
}

// After Dial, a rejected login can mean that temporary keys have expired.
func TestOnlyTheFirstRejectedLoginIsFinal(t *testing.T) {
	var rejects atomic.Bool
	address := serve(t, func(command bson.Doc) []any {
		if rejects.Load() && command.Get("payload").Bytes() != nil {
			return []any{"ok", 0, "code", AuthenticationFailed, "errmsg", "Authentication failed."}
		}
		if command.Get("drop").Text() != "" { // makes the driver replace its connection
			return []any{"ok", 0, "code", 91, "errmsg", "shutting down"}
		}
		return []any{"conversationId", 1, "done", true, "payload", []byte{}}
	})
	o, err := ParseURI("mongodb://user:secret@" + address + "/?authMechanism=PLAIN")
	if err != nil {
		t.Fatal(err)
	}
	c, err := Dial(t.Context(), o, true)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	rejects.Store(true)
	_, _ = c.Run(t.Context(), "db", bson.D("drop", "c")) // fails
	_, err = c.Run(t.Context(), "db", bson.D("ping", 1))
	if Code(err) != AuthenticationFailed || !Transient(err) {
		t.Errorf("a later login: %v", err)
	}
	_, err = Dial(t.Context(), o, true)
	if Code(err) != AuthenticationFailed || Transient(err) {
		t.Errorf("the first login: %v", err)
	}
}

// The source holds a batch while it fetches the next one.
func TestBatchSurvivesTheNextFetch(t *testing.T) {
	address := serve(t, func(command bson.Doc) []any {
		if command.Get("find").Text() != "" {
			return []any{"cursor", bson.D("id", int64(7), "ns", "db.c", "firstBatch", bson.A(bson.D("v", "a"), bson.D("v", "b")))}
		}
		return []any{"cursor", bson.D("id", int64(0), "ns", "db.c", "nextBatch", bson.A(bson.D("v", "c"), bson.D("v", "d")))}
	})
	o, err := ParseURI("mongodb://" + address)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Dial(t.Context(), o, false)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cursor, err := c.Query(t.Context(), "db", bson.D("find", "c"))
	if err != nil {
		t.Fatal(err)
	}
	defer cursor.Close()
	first := cursor.Batch
	err = cursor.Fetch(t.Context(), 2, 0)
	got := ""
	for _, d := range append(first, cursor.Batch...) {
		got += d.Get("v").Text()
	}
	if err != nil || got != "abcd" {
		t.Errorf("got %q, %v", got, err)
	}
}
