package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	// ticketsMax is the maximum number of cached service tickets.
	ticketsMax = 1024
	// retryDelay is the minimum time between two requests to the KDC for the same broker.
	retryDelay = time.Second
)

// Initiator obtains tickets for brokers and caches them. It renews them on demand, so it needs no
// goroutine. It is safe for concurrent use.
type Initiator struct {
	host    Host
	login   Login
	profile *profile
	client  *principal // nil if the credential cache determines the client

	requesting longlock.Lock // held during requests to the KDC; protects tgt
	tgt        *credential

	mu      sync.Mutex
	brokers map[string]brokerTicket // by host name
}

// brokerTicket is the result of the last request to the KDC for a broker.
type brokerTicket struct {
	ticket *serviceTicket // the newest ticket, or nil; it is kept if a later request fails
	err    error
	at     time.Time
}

// serviceTicket is a ticket for a broker.
type serviceTicket struct {
	credential
	// unconfirmed is the time in Unix nanoseconds of the first use that the broker has not
	// accepted, or 0. The broker may have a newer key, so such a ticket is soon replaced.
	unconfirmed atomic.Int64
}

// NewInitiator reads krb5.conf and checks the keytab. It does not contact the KDC.
func NewInitiator(h Host, login Login) (*Initiator, error) {
	if login.Service == "" {
		return nil, errors.New("GSSAPI requires the service name of the brokers: set sasl.kerberos.service.name, usually to kafka")
	}
	p, err := loadProfile(h)
	if err != nil {
		return nil, err
	}
	i := &Initiator{host: h, login: login, profile: p, brokers: map[string]brokerTicket{}}
	if login.Principal == "*" {
		return nil, errors.New(`the principal "*" can only accept connections: name a principal in sasl.jaas.config`)
	}
	if login.Principal != "" {
		client, err := parsePrincipal(login.Principal, p.defaultRealm())
		if err != nil {
			return nil, err
		}
		i.client = &client
	}
	if login.UseCache && login.Keytab == "" {
		_, err = i.cachedTGT()
	} else if !login.UseCache {
		_, err = readKeys(h, login.Keytab, i.client)
	}
	return i, err
}

// ticketFor returns a ticket for the broker on a host. The host name is not resolved, because DNS
// must not decide which principal the client trusts.
func (i *Initiator) ticketFor(ctx context.Context, host string) (*serviceTicket, error) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	b, current := i.known(host)
	if !current {
		b = i.refresh(ctx, host)
	}
	now := i.host.Now()
	if b.err != nil && (b.ticket == nil || !now.Before(b.ticket.end)) { // a valid ticket outlasts an outage of the KDC
		return nil, b.err
	}
	b.ticket.unconfirmed.CompareAndSwap(0, now.UnixNano())
	return b.ticket, nil
}

// known returns the cached result for a host, and whether the result is still current.
func (i *Initiator) known(host string) (b brokerTicket, current bool) {
	i.mu.Lock()
	b = i.brokers[host]
	i.mu.Unlock()
	now := i.host.Now()
	if now.Sub(b.at).Abs() < retryDelay {
		return b, true
	}
	if b.ticket == nil || !b.ticket.fresh(now) {
		return b, false
	}
	since := b.ticket.unconfirmed.Load()
	return b, since == 0 || now.Sub(time.Unix(0, since)) < retryDelay
}

// refresh requests a new ticket for a host.
func (i *Initiator) refresh(ctx context.Context, host string) brokerTicket {
	i.requesting.Lock()
	defer i.requesting.Unlock()
	b, current := i.known(host)
	if current { // another caller has refreshed it
		return b
	}
	reused := i.tgt.fresh(i.host.Now())
	c, err := i.request(ctx, host)
	if reused && errors.As(err, new(kdcError)) { // the KDC may no longer accept the TGT
		i.tgt = nil
		c, err = i.request(ctx, host)
	}
	if b.err, b.at = err, i.host.Now(); err == nil {
		b.ticket = &serviceTicket{credential: *c}
	} else if ctx.Err() != nil { // the error concerns only this caller
		return b
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.brokers) >= ticketsMax {
		clear(i.brokers)
	}
	i.brokers[host] = b
	return b
}

func (i *Initiator) request(ctx context.Context, host string) (*credential, error) {
	tgt, err := i.currentTGT(ctx)
	if err != nil {
		return nil, err
	}
	service := principal{[]string{i.login.Service, host}, cmp.Or(i.profile.realmOf(host), tgt.client.realm)}
	c, err := i.requestService(ctx, tgt, service)
	if err != nil {
		return nil, fmt.Errorf("cannot get a Kerberos ticket for %s: %w", service, err)
	}
	return c, nil
}

// currentTGT returns a ticket-granting ticket. Like Java, it prefers the credential cache to the
// keytab.
func (i *Initiator) currentTGT(ctx context.Context) (*credential, error) {
	if i.login.UseCache {
		if tgt, err := i.cachedTGT(); err == nil || i.login.Keytab == "" {
			return tgt, err
		}
	}
	if i.tgt.fresh(i.host.Now()) {
		return i.tgt, nil
	}
	keys, err := readKeys(i.host, i.login.Keytab, i.client)
	if err == nil {
		i.tgt, err = i.requestTGT(ctx, keys)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot log in to Kerberos as %s: %w", i.client, err)
	}
	return i.tgt, nil
}

func (i *Initiator) cachedTGT() (*credential, error) {
	file, err := cacheFile(i.host, i.profile, i.login.Cache)
	if err != nil {
		return nil, err
	}
	tgt, err := readCachedTGT(i.host, file)
	if err == nil && i.client != nil && !tgt.client.equal(*i.client) {
		return nil, fmt.Errorf("the credential cache %s belongs to %s, not to %s", file, tgt.client, i.client)
	}
	return tgt, err
}
