package security

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// tokenRound creates a delegation token for a user who may describe the topic, and revokes it. The
// token must act as the user on every node once its creation is acknowledged, and on no node once
// its revocation is.
func (r *aclChanger) tokenRound(ctx context.Context, user string) {
	client := r.client(r.closed, kgo.SASL(password(user)))
	defer client.Close()
	admin := kadm.NewClient(client)
	var token kadm.DelegationToken
	r.until(ctx, func(ctx context.Context) (err error) {
		token, err = admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		return err
	})
	as := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true, Nonce: fmt.Append(nil, "nonce of ", user)}.AsSha256Mechanism()
	r.holdsFor(ctx, "the token of "+user, as, ruled, "allowed")
	// A new connection takes longer than the metadata does, so the connections wait before they
	// present the token.
	gate, results := make(chan struct{}), make([]string, len(r.closed))
	var probes sync.WaitGroup
	for i, at := range r.closed {
		probes.Go(func() { results[i] = r.access(ctx, gatedMechanism{as, gate}, ruled, at) })
	}
	r.on.Clock.Sleep(50*time.Millisecond, ctx.Done())
	revoked := r.until(ctx, func(ctx context.Context) error {
		_, err := admin.ExpireDelegationToken(ctx, token.HMAC, -time.Millisecond)
		if errors.Is(err, kerr.DelegationTokenNotFound) {
			return nil // removed by the previous attempt
		}
		return err
	})
	close(gate)
	probes.Wait()
	for i, got := range results {
		if revoked && ctx.Err() == nil {
			r.compare("the revoked token of "+user, r.closed[i], got, "unknown")
		}
	}
}

// gatedMechanism starts to authenticate when its gate is closed.
type gatedMechanism struct {
	sasl.Mechanism
	gate <-chan struct{}
}

func (m gatedMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	<-m.gate
	return m.Mechanism.Authenticate(ctx, host)
}
