package hosted

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/youmark/pkcs8"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

func serve(t *testing.T, h http.HandlerFunc) (*Client, string) {
	server := httptest.NewUnstartedServer(h)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	c := NewClient("the service", time.Minute)
	t.Cleanup(c.Close)
	return c, server.URL
}

func TestTokenIsRenewed(t *testing.T) {
	now, fetched := time.Unix(0, 0), 0
	c, url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer 2" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, r.Header.Get("Authorization"))
	})
	c.Token = oauthtoken.NewCache(func() time.Time { return now }, func(context.Context) (string, time.Duration, error) {
		fetched++
		return fmt.Sprint(fetched), time.Hour, nil
	})
	for _, want := range []string{"Bearer 1", "Bearer 1", "Bearer 3"} {
		if resp, err := c.Do(t.Context(), Request{Method: "GET", URL: url}); err != nil || string(resp.Body) != want {
			t.Fatalf("got %v, %v, want %s", resp, err, want)
		}
		now = now.Add(25 * time.Minute)
	}
}

func TestRetryHonorsRetryAfter(t *testing.T) {
	c, url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	var slept []time.Duration
	task := &sdk.Task{Sleep: func(_ context.Context, d time.Duration) bool { slept = append(slept, d); return true }}
	err := Retry(t.Context(), task, 2, time.Second, func() error {
		_, err := c.Do(t.Context(), Request{Method: "GET", URL: url})
		return err
	})
	if !sdk.IsRetriable(err) || AsError(err).Status != 429 || fmt.Sprint(slept) != "[7s 7s]" {
		t.Errorf("slept %v: %v", slept, err)
	}
}

func TestKeysAsPeoplePasteThem(t *testing.T) {
	key, _ := rsa.GenerateKey(rand.Reader, 1024)
	plain, _ := x509.MarshalPKCS8PrivateKey(key)
	encrypted, _ := pkcs8.MarshalPrivateKey(key, []byte("word"), nil)
	file := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: encrypted}))
	for _, text := range []string{
		file, "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"), strings.ReplaceAll(file, "\n", `\n`), strings.ReplaceAll(file, "\n", " "),
		base64.StdEncoding.EncodeToString(plain), base64.StdEncoding.EncodeToString(x509.MarshalPKCS1PrivateKey(key)),
	} {
		if got, err := ParseRSAKey(text, "word"); err != nil || !got.Equal(key) {
			t.Errorf("%.40q: %v", text, err)
		}
	}
	for _, passphrase := range []string{"", "wrong"} {
		if _, err := ParseRSAKey(file, passphrase); err == nil || !strings.Contains(err.Error(), "passphrase") {
			t.Errorf("passphrase %q: %v", passphrase, err)
		}
	}
	token, _ := SignJWT(key, map[string]any{"sub": "me"})
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		t.Fatal(err)
	}
	if claims, err := signed.Verify(&key.PublicKey); err != nil || string(claims) != `{"sub":"me"}` {
		t.Errorf("%s: %v", claims, err)
	}
}

// A unary call succeeds only with one complete message and the status OK.
func TestCallOutcomes(t *testing.T) {
	const frame = "\x00\x00\x00\x00\x02\x08\x07"
	for _, c := range []struct {
		body, status, want string
		retriable          bool
	}{
		{frame, "0", "<nil>", false},
		{frame, "", "without a status", true},
		{frame[:6], "0", "incomplete", true},
		{"", "0", "ended the call", true},
		{"", "7", "PERMISSION_DENIED: a b", false},
		{frame, "14", "UNAVAILABLE", true},
		{"\x00\xff\xff\xff\xff", "0", "larger than", false},
	} {
		client, url := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/grpc")
			w.(http.Flusher).Flush()
			fmt.Fprint(w, c.body)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", c.status)
			w.Header().Set(http.TrailerPrefix+"Grpc-Message", "a%20b")
		})
		m, err := client.Call(t.Context(), url+"/s/m", nil, Message{}.WithText(1, "x"))
		if !strings.Contains(fmt.Sprint(err), c.want) || sdk.IsRetriable(err) != c.retriable || err == nil && m.Int(1) != 7 {
			t.Errorf("%q, status %q: got %q, %v", c.body, c.status, m, err)
		}
	}
}

func TestCheckURL(t *testing.T) {
	for url, valid := range map[string]bool{"https://a.example": true, "http://127.0.0.1:1": true, "http://a.example": false, "a.example": false} {
		if err := CheckURL(url); (err == nil) != valid {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// The connection of a call that has timed out may lead to a host that no longer exists.
func TestTimeoutEndsConnection(t *testing.T) {
	clients := make(chan string)
	c, url := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		clients <- r.RemoteAddr
		<-r.Context().Done()
	})
	first := ""
	for range 3 { // one call may still find the closed connection
		s, err := c.Open(t.Context(), url, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		select {
		case client := <-clients:
			if first != "" && client != first {
				return
			}
			first = client
		case <-s.ready:
		}
		if _, err := s.Receive(t.Context(), 0); !sdk.IsRetriable(err) {
			t.Fatalf("got %v", err)
		}
	}
	t.Error("all calls used the same connection")
}
