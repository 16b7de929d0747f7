package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"testing"
	"time"
)

func TestCertify(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	issuer, _, err := Issuer{}.Advance(Request{Name: "demo", Now: now, Random: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	var pair []byte
	for i, step := range []struct {
		host    string
		days    int
		renewed bool
	}{{"10.0.0.1", 0, true}, {"10.0.0.1", 1, false}, {"a.example", 1, true}, {"10.0.0.1", 200, false}, {"a.example", 250, true}} {
		at, hosts := now.AddDate(0, 0, step.days), []string{step.host}
		next, err := issuer.Certify(pair, "public", hosts, at, rand.Reader)
		if err != nil || CheckKeyPair(next, hosts, at) != nil || bytes.Equal(next, pair) == step.renewed {
			t.Fatalf("step %d: renewed is %v, the error is %v", i, !bytes.Equal(next, pair), err)
		}
		pair = next
	}
	key, certificate := Split(pair)
	if _, err := tls.X509KeyPair(certificate, key); err != nil || bytes.Contains(certificate, []byte("PRIVATE")) {
		t.Errorf("the pair is split incorrectly: %v", err)
	}
	if CheckKeyPair(pair, nil, now.AddDate(2, 0, 0)) == nil {
		t.Error("an expired certificate is accepted")
	}
}

func TestClientsSurviveANewCA(t *testing.T) {
	r := Request{Name: "demo", Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Random: rand.Reader, Overlap: 10 * time.Hour}
	var issuer Issuer
	var first, pair []byte
	for hour := range 15 {
		loaded := issuer.Identity.Trusted
		var err error
		if issuer, _, err = issuer.AdvanceClients(r); err != nil {
			t.Fatal(err)
		}
		if pair, err = issuer.Certify(pair, "ann", nil, r.Now, rand.Reader); err != nil {
			t.Fatal(err)
		}
		if hour == 0 {
			first = pair
		} else if err := verify(pair, loaded, r.Now); err != nil {
			t.Fatalf("hour %d: a broker with the previous files rejects the certificate: %v", hour, err)
		}
		// The new CA is created in hour 1, and signs from hour 2.
		if trusted := verify(first, issuer.Identity.Trusted, r.Now) == nil; trusted != (hour < 12) {
			t.Fatalf("hour %d: the first certificate is trusted: %v", hour, trusted)
		}
		r.Now, r.Replace = r.Now.Add(time.Hour), "1"
	}
}
