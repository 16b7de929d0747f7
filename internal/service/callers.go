package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/secure/oauth"
	"github.com/moldau/moldau/secure"
)

const (
	callersMax      = 1000             // maximum number of cached callers, each with its own client
	callerTTL       = time.Minute      // how long a successful authentication is cached
	permissionsTTL  = time.Second      // how long the permissions of a caller are cached
	cachedTopicsMax = 1000             // maximum number of topics with cached permissions, per caller
	callerTimeout   = 10 * time.Second // timeout for requests to the cluster
)

// Caller is the authenticated sender of a request.
type Caller struct {
	// Name is the user name from the credentials or the session. It is empty for a bearer token
	// that the cluster validates.
	Name string
	// Client is a Kafka client that acts as the caller, so the cluster's ACLs apply. It is valid
	// until the HTTP request completes, unless the handler calls Retain.
	Client *kgo.Client

	// who and rules are used to authorize a caller that the cluster cannot authenticate. For other
	// callers, rules is nil, and who has no host and, for a token, no name.
	who   acl.Caller
	rules *aclCache

	key    [sha256.Size]byte // identifies the credentials
	as     []kgo.Opt         // make a client act as the caller
	header string            // the Authorization header; empty for a certificate
	// isAdmitted repeats the local check of the credentials. It is nil if the cluster checks them.
	isAdmitted func() bool
	// valid is canceled by revoke, when the cluster rejects credentials that it had accepted.
	valid      context.Context
	revoke     context.CancelFunc
	rechecking longlock.Lock
	checked    clock.Mono // the start of the last authentication; guarded by rechecking

	describesCluster atomic.Pointer[bool] // the cached result of MayDescribeCluster

	using         sync.WaitGroup
	expires       clock.Mono
	authenticated chan struct{} // closed when authentication has completed
	err           error

	mu          sync.Mutex
	operations  map[string]int32 // authorized operations by topic, as bit sets
	clock       clock.Clock
	cachedSince clock.Mono // no entry of operations or describesCluster is older
}

// Authorization returns the Authorization header with which the caller authenticated, for requests
// to other services on the caller's behalf. It is empty for a nil Caller and for a certificate.
func (c *Caller) Authorization() string {
	if c == nil {
		return ""
	}
	return c.header
}

// Retain keeps Client valid for work that continues after the request. Call it during the request, and
// call release when the work is complete. The context ends with release, or when the cluster rejects
// the caller's credentials. The Caller may be nil.
func (c *Caller) Retain() (ctx context.Context, release func()) {
	if c == nil {
		return context.WithCancel(context.Background())
	}
	c.using.Add(1)
	ctx, cancel := context.WithCancel(c.valid)
	return ctx, sync.OnceFunc(func() {
		cancel()
		c.using.Done()
	})
}

type callerKey struct{}

// CallerOf returns the sender of the request that ctx belongs to. It returns nil if
// authentication.method is NONE.
func CallerOf(ctx context.Context) *Caller {
	c, _ := ctx.Value(callerKey{}).(*Caller)
	return c
}

// callers authenticates requests and caches recent callers.
type callers struct {
	host     *Host
	method   string
	sessions Visitors // nil if the service has no browser sessions
	rules    *aclCache
	names    secure.Names   // maps certificates to user names
	tokens   *oauth.Checker // nil if the cluster validates tokens

	passwords     *passwordFile // nil if the cluster verifies passwords
	passwordRules *aclCache     // authorizes the users of the password file
	tokenRules    *aclCache     // replaces rules for tokens if the service reads no groups from them

	mu    sync.Mutex
	cache map[[sha256.Size]byte]*Caller
}

// serve passes a request to next, after it has authenticated the caller if that is required.
func (c *callers) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if c.method == "NONE" || c.sessions != nil && c.sessions.Open(r) {
		next.ServeHTTP(w, r)
		return
	}
	inner, name := c.session(r)
	c.authenticated(w, inner, name, inner != r, next)
	r.Pattern = inner.Pattern
}

// authenticated authenticates a request and passes it to next. If the caller is revoked before the
// request completes, the request is canceled.
func (c *callers) authenticated(w http.ResponseWriter, r *http.Request, shown string, session bool, next http.Handler) {
	note := cmp.Or(noteOf(r.Context()), &auditNote{})
	reject := func() {
		if session {
			c.sessions.Rejected(r.Header.Get("Authorization"))
		}
		note.rejected = r.Header.Get("Authorization") != ""
		if r.Header.Get("X-Requested-With") == "" { // a web page shows its own sign-in form, and this header would open the browser's dialog
			realm := cmp.Or(c.host.Settings.Text("authentication.realm"), "moldau")
			w.Header().Set("WWW-Authenticate", map[string]string{"BASIC": "Basic realm=" + strconv.Quote(realm), "BEARER": "Bearer"}[c.method])
		}
		Refuse(w, http.StatusUnauthorized, http.StatusUnauthorized, "Unauthorized")
	}
	caller, err := c.identify(r, shown, session)
	if errors.Is(err, errUnknownCaller) {
		reject()
		return
	}
	if err != nil { // the cause names brokers, and the caller is not authenticated
		c.host.Logger.Warn("cannot authenticate a caller with the cluster", "error", err)
		Refuse(w, http.StatusServiceUnavailable, http.StatusServiceUnavailable, "cannot authenticate the caller with the cluster: see the service's log for details")
		return
	}
	defer caller.using.Done()
	note.user, note.groups = caller.auditName(), caller.who.Groups
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), callerKey{}, caller))
	defer cancel()
	defer context.AfterFunc(caller.valid, func() {
		cancel()
		c.host.CloseClient(caller.Client) // only closing the client reliably fails its pending writes
	})()
	inner := r.WithContext(ctx)
	next.ServeHTTP(&revocableWriter{ResponseWriter: w, caller: caller, reject: reject}, inner)
	r.Pattern = inner.Pattern
}

// errUnknownCaller reports missing or invalid credentials.
var errUnknownCaller = errors.New("unknown caller")

// identify returns the caller of a request, from the cache if possible. The Caller stays in use
// until using.Done is called. A session may hold a password or a token, regardless of
// authentication.method.
func (c *callers) identify(r *http.Request, shown string, session bool) (*Caller, error) {
	creds, err := c.credentialsOf(r, session)
	if err != nil {
		return nil, err
	}
	now := c.host.Clock.Mono()
	c.mu.Lock()
	caller := c.cache[creds.key]
	isNew := caller == nil || now.Sub(caller.expires) > 0 || caller.valid.Err() != nil
	var old []*Caller
	if isNew {
		old = c.evict(now)
		caller = &Caller{Name: cmp.Or(creds.name, shown), expires: now.Add(callerTTL), authenticated: make(chan struct{}), header: creds.header, checked: now}
		caller.who.Principal = acl.User(creds.name)
		caller.clock = c.host.Clock
		caller.key, caller.as = creds.key, creds.as
		caller.valid, caller.revoke = context.WithCancel(context.Background())
		c.cache[creds.key] = caller
	}
	caller.using.Add(1)
	c.mu.Unlock()
	c.closeAll(old)
	if isNew {
		c.authenticate(caller, creds)
	}
	<-caller.authenticated
	if caller.err != nil {
		caller.using.Done()
		c.mu.Lock()
		if c.cache[creds.key] == caller {
			delete(c.cache, creds.key)
		}
		c.mu.Unlock()
		return nil, caller.err
	}
	if !isNew && creds.verify == nil {
		c.recheck(caller, creds, r)
	}
	if caller.valid.Err() != nil {
		caller.using.Done()
		return nil, errUnknownCaller
	}
	return caller, nil
}

// evict removes and returns the expired and revoked callers. If the cache is full, it also removes arbitrary
// callers.
func (c *callers) evict(now clock.Mono) (old []*Caller) {
	for key, caller := range c.cache { //det:ok the choice of evicted callers does not affect any response
		if now.Sub(caller.expires) > 0 || caller.valid.Err() != nil || len(c.cache) >= callersMax {
			delete(c.cache, key)
			old = append(old, caller)
		}
	}
	return old
}

// authenticate verifies a caller's credentials.
func (c *callers) authenticate(caller *Caller, creds credentials) {
	defer close(caller.authenticated)
	if creds.verify != nil {
		caller.err = c.authenticateLocally(caller, creds)
		return
	}
	client, err := c.host.client(creds.as, append(c.clientOpts(), kgo.WithHooks(revoker{caller})))
	if err != nil {
		caller.err = err
		return
	}
	caller.Client = client
	if err := c.host.ping(c.host.Life, client); err != nil {
		caller.err = err
		if caller.valid.Err() != nil || errors.Is(err, kerr.SaslAuthenticationFailed) || strings.Contains(strings.ToLower(err.Error()), "sasl") {
			c.host.Logger.Info("the cluster rejected a caller's credentials", "error", err) // an unverified name may be a mistyped password
			caller.err = errUnknownCaller
		}
		c.host.CloseClient(client)
	}
}

// clientOpts returns the options of a caller's client. They limit how long it retries.
func (c *callers) clientOpts() []kgo.Opt {
	return append([]kgo.Opt{kgo.RetryTimeout(callerTimeout), kgo.RequestRetries(2)}, c.host.def.CallerOptions...)
}

// closeAll closes the callers' clients when they are no longer in use.
func (c *callers) closeAll(old []*Caller) {
	for _, caller := range old {
		go func() {
			<-caller.authenticated
			caller.using.Wait()
			if caller.err == nil {
				c.host.CloseClient(caller.Client)
			}
		}()
	}
}

// close empties the cache. The host closes the callers' clients along with its own.
func (c *callers) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.cache)
}
