package controller

import (
	"math"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
)

// tokenScenario is an active controller whose tokens last 1,000 ms, and at most 5,000 ms.
type tokenScenario struct{ *scenario }

func newTokenScenario(t *testing.T) tokenScenario {
	s := &scenario{printer: printer{names: map[kafka.UUID]string{}}, committed: metaimage.New("c")}
	s.run(t, &datadriven.TestData{Cmd: "activate"})
	s.m.cfg.Tokens, s.now.Wall = TokenConfig{Secret: "s", LifetimeMaxMs: 5000, RenewalMs: 1000, SweepInterval: time.Minute}, 0
	return tokenScenario{s}
}

func (s tokenScenario) create(user string, req kmsg.CreateDelegationTokenRequest) *kmsg.CreateDelegationTokenResponse {
	return s.m.HandleFor(s.now, &quota.Payer{User: user}, &req).Reply.(*kmsg.CreateDelegationTokenResponse)
}

func (s tokenScenario) change(action, user string, hmac []byte, ms int64) (kafka.ErrorCode, int64) {
	if action == "renew" {
		r := s.m.HandleFor(s.now, &quota.Payer{User: user}, &kmsg.RenewDelegationTokenRequest{HMAC: hmac, RenewTimeMillis: ms}).Reply.(*kmsg.RenewDelegationTokenResponse)
		return kafka.ErrorCode(r.ErrorCode), r.ExpiryTimestamp
	}
	r := s.m.HandleFor(s.now, &quota.Payer{User: user}, &kmsg.ExpireDelegationTokenRequest{HMAC: hmac, ExpiryPeriodMillis: ms}).Reply.(*kmsg.ExpireDelegationTokenResponse)
	return kafka.ErrorCode(r.ErrorCode), r.ExpiryTimestamp
}

func TestTokenLifetime(t *testing.T) {
	s := newTokenScenario(t)
	token := s.create("scheduler", kmsg.CreateDelegationTokenRequest{
		OwnerPrincipalType: new("User"), OwnerPrincipalName: new("alice"), MaxLifetimeMillis: math.MaxInt64,
		Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "bob"}},
	})
	if token.ErrorCode != 0 || token.ExpiryTimestamp != 1000 || token.MaxTimestamp != 5000 {
		t.Fatalf("%+v", token)
	}
	for _, c := range []struct {
		now          int64
		action, user string
		ms           int64
		code         kafka.ErrorCode
		expires      int64
	}{
		{100, "renew", "scheduler", -1, kafka.ErrDelegationTokenOwnerMismatch, 0},
		{100, "expire", "eve", -1, kafka.ErrDelegationTokenOwnerMismatch, 0},
		{100, "renew", "alice", 50, kafka.ErrNone, 150},
		{150, "renew", "bob", math.MaxInt64, kafka.ErrNone, 1150},
		{200, "expire", "bob", math.MaxInt64, kafka.ErrNone, 5000},
		{4500, "renew", "alice", -1, kafka.ErrNone, 5000},
		{5001, "renew", "alice", -1, kafka.ErrDelegationTokenExpired, 0},
		{5001, "expire", "alice", 10, kafka.ErrDelegationTokenExpired, 0},
		{5001, "expire", "alice", -1, kafka.ErrNone, 5001},
		{5001, "expire", "alice", -1, kafka.ErrDelegationTokenNotFound, 0},
	} {
		s.now.Wall = c.now
		if code, expires := s.change(c.action, c.user, token.HMAC, c.ms); code != c.code || expires != c.expires {
			t.Errorf("%+v: got %s, %d", c, code.Name(), expires)
		}
	}
}

// A controller that takes over again must find the tokens that another controller created.
func TestTokensAfterFailover(t *testing.T) {
	s := newTokenScenario(t)
	s.create("alice", kmsg.CreateDelegationTokenRequest{})
	first := s.m
	s.m = first.Clone()
	token := s.create("alice", kmsg.CreateDelegationTokenRequest{})
	first.Resign()
	first.Activate(s.m.Image(), s.m.Image().Offset()+1, 9, s.now)
	s.m = first
	if code, _ := s.change("renew", "alice", token.HMAC, -1); code != kafka.ErrNone {
		t.Error(code)
	}
}

func TestTokenLimitsAndSweep(t *testing.T) {
	s := newTokenScenario(t)
	code := func(user string, req kmsg.CreateDelegationTokenRequest) kafka.ErrorCode {
		return kafka.ErrorCode(s.create(user, req).ErrorCode)
	}
	for want, req := range map[kafka.ErrorCode]kmsg.CreateDelegationTokenRequest{
		kafka.ErrInvalidPrincipalType: {OwnerPrincipalType: new("Group"), OwnerPrincipalName: new("admin")},
		kafka.ErrInvalidRequest:       {Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: string(make([]byte, tokenNamesBytesMax))}}},
	} {
		if got := code("alice", req); got != want {
			t.Errorf("got %s, want %s", got.Name(), want.Name())
		}
	}
	for range tokenSweepLenMax + 1 {
		s.create("alice", kmsg.CreateDelegationTokenRequest{})
	}
	s.m.tokens.byRequester["User:alice"] = tokensPerRequesterMax
	s.now.Wall = 900
	if alice, bob := code("alice", kmsg.CreateDelegationTokenRequest{}), code("bob", kmsg.CreateDelegationTokenRequest{}); alice != kafka.ErrPolicyViolation || bob != kafka.ErrNone {
		t.Errorf("with alice at her limit: %s for alice, %s for bob", alice.Name(), bob.Name())
	}
	for i, c := range []struct {
		wall    int64
		elapsed time.Duration
		left    int
	}{{1001, 0, 2}, {1001, 0, 1}, {2000, time.Second, 1}, {2000, time.Minute, 0}} {
		s.now.Wall, s.now.Mono = c.wall, s.now.Mono.Add(c.elapsed)
		if s.m.Tick(s.now); s.m.Image().TokenCount() != c.left || len(s.m.tokens.byHMAC) != c.left {
			t.Errorf("tick %d leaves %d tokens, want %d", i, s.m.Image().TokenCount(), c.left)
		}
	}
	s.m.img = metaimage.New("c")
	if got := code("alice", kmsg.CreateDelegationTokenRequest{}); got != kafka.ErrUnsupportedVersion {
		t.Errorf("below the cluster level: %s", got.Name())
	}
}

// The limit per requester counts the tokens that exist.
func TestTokensAreCountedByRequester(t *testing.T) {
	s := newTokenScenario(t)
	for _, user := range []string{"alice", "bob", "alice"} {
		s.create(user, kmsg.CreateDelegationTokenRequest{})
	}
	if counts := s.m.tokens.byRequester; counts["User:alice"] != 2 || counts["User:bob"] != 1 {
		t.Errorf("tokens by requester: %v, want 2 of alice and 1 of bob", counts)
	}
}
