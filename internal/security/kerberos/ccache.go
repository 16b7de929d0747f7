package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"golang.org/x/crypto/cryptobyte"
)

// credential is a ticket with its session key.
type credential struct {
	client, server principal
	ticket         messages.Ticket
	key            types.EncryptionKey
	start, end     time.Time
}

// fresh reports whether less than 80% of the ticket's lifetime has passed. Kafka renews tickets at
// the same point.
func (c *credential) fresh(now time.Time) bool {
	return c != nil && now.Before(c.start.Add(c.end.Sub(c.start)/5*4))
}

// cacheFile returns the path of the credential cache: the configured cache, or the cache that kinit
// writes by default.
func cacheFile(h Host, p *profile, configured string) (string, error) {
	name := cmp.Or(configured, h.Getenv("KRB5CCNAME"), p.first("libdefaults default_ccache_name"), "/tmp/krb5cc_%{uid}")
	name = strings.NewReplacer("%{uid}", strconv.Itoa(h.UID), "%{euid}", strconv.Itoa(h.UID), "%{TEMP}", "/tmp").Replace(name)
	name = strings.TrimPrefix(name, "FILE:")
	if kind, _, typed := strings.Cut(name, ":"); typed && len(kind) > 1 && !strings.Contains(kind, "/") {
		return "", fmt.Errorf("credential caches of type %s are not supported: set KRB5CCNAME=FILE:/some/path and run kinit again, or use a keytab", kind)
	}
	return name, nil
}

// readCachedTGT returns the ticket-granting ticket in a credential cache.
func readCachedTGT(h Host, file string) (*credential, error) {
	b, err := h.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("no Kerberos ticket: run kinit, or use a keytab: %w", err)
	}
	tgt, err := parseCache(b)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w: run kinit", file, err)
	case !h.Now().Before(tgt.end):
		return nil, fmt.Errorf("the Kerberos ticket of %s in %s expired at %s: run kinit", tgt.client, file, stamp(tgt.end))
	}
	return tgt, checkKey(tgt.key)
}

// parseCache parses MIT's credential cache format, versions 3 and 4. It returns the
// ticket-granting ticket of the cache's principal that expires last.
func parseCache(file []byte) (tgt *credential, err error) {
	r := cacheReader{s: file}
	version := r.number(2)
	switch version {
	case 0x0504:
		r.take(r.number(2)) // the header
	case 0x0503:
	default:
		return nil, errors.New("the file is not a credential cache")
	}
	owner := r.principal()
	for !r.bad && !r.s.Empty() {
		c, ticket := r.credential(version)
		granting := c.client.equal(owner) && c.server.equal(ticketGranter(owner.realm, owner.realm))
		if !r.bad && granting && (tgt == nil || c.end.After(tgt.end)) {
			r.bad, tgt = c.ticket.Unmarshal(ticket) != nil, c
		}
	}
	switch {
	case r.bad:
		return nil, errors.New("the credential cache is truncated or corrupt")
	case tgt == nil:
		return nil, errors.New("the credential cache has no ticket-granting ticket")
	}
	return tgt, nil
}

// cacheReader reads the fields of a credential cache. After a failure, bad is set and all fields
// are empty.
type cacheReader struct {
	s   cryptobyte.String
	bad bool
}

func (r *cacheReader) take(n int) (b []byte) {
	r.bad = r.bad || !r.s.ReadBytes(&b, n)
	return b
}

func (r *cacheReader) number(size int) (n int) {
	for _, b := range r.take(size) {
		n = n<<8 | int(b)
	}
	return n
}

func (r *cacheReader) data() []byte { return r.take(r.number(4)) }

func (r *cacheReader) time() time.Time { return time.Unix(int64(uint32(r.number(4))), 0) }

func (r *cacheReader) principal() (p principal) {
	r.take(4) // the name type
	parts := r.number(4)
	p.realm = string(r.data())
	for ; parts > 0 && !r.bad; parts-- {
		p.parts = append(p.parts, string(r.data()))
	}
	return p
}

func (r *cacheReader) credential(version int) (c *credential, ticket []byte) {
	c = &credential{client: r.principal(), server: r.principal()}
	c.key.KeyType = int32(r.number(2))
	if version == 0x0503 {
		r.take(2) // the key type again
	}
	c.key.KeyValue = r.data()
	c.start = r.time() // the authentication time; the start time that follows is optional
	r.take(4)
	c.end = r.time()
	r.take(4 + 1 + 4) // the renewal limit and the flags
	for range 2 {     // the addresses and the authorization data
		for n := r.number(4); n > 0 && !r.bad; n-- {
			r.take(2)
			r.data()
		}
	}
	ticket = r.data()
	r.data() // the second ticket
	return c, ticket
}

// stamp formats a time for a message.
func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
