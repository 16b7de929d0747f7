package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// AcceptorConfig configures an Acceptor.
type AcceptorConfig struct {
	Host Host
	// Login names the keytab and the service principal. The principal "*" stands for every
	// principal in the keytab.
	Login Login
	// Rules is the value of sasl.kerberos.principal.to.local.rules.
	Rules   string
	Replays *ReplayCache
	// OnReload is called when the keys in the keytab have changed, and when the keytab has become
	// unusable. After an error, the previous keys remain in use.
	OnReload func(newestVersion uint32, err error)
}

// Acceptor authenticates clients. It is safe for concurrent use.
type Acceptor struct {
	cfg     AcceptorConfig
	service *principal // nil for any principal in the keytab
	rules   nameRules
	skew    time.Duration

	mu     sync.Mutex
	keys   []keytabEntry
	broken bool // the last read of the keytab failed
}

// NewAcceptor reads krb5.conf and the keytab.
func NewAcceptor(cfg AcceptorConfig) (*Acceptor, error) {
	if cfg.Login.Keytab == "" {
		return nil, errors.New(`a GSSAPI listener requires a keytab: set useKeyTab=true keyTab="…" principal="…" in sasl.jaas.config`)
	}
	p, err := loadProfile(cfg.Host)
	if err != nil {
		return nil, err
	}
	a := &Acceptor{cfg: cfg}
	if a.skew, err = p.clockSkew(); err != nil {
		return nil, err
	}
	if cfg.Login.Principal != "*" {
		service, err := parsePrincipal(cfg.Login.Principal, p.defaultRealm())
		if err != nil {
			return nil, err
		}
		a.service = &service
	}
	if a.keys, err = readKeys(cfg.Host, cfg.Login.Keytab, a.service); err != nil {
		return nil, err
	}
	a.rules, err = parseRules(cfg.Rules, cmp.Or(p.defaultRealm(), a.keys[0].of.realm))
	return a, err
}

// currentKeys rereads the keytab, so that a new key works as soon as it is in the file and a
// removed key stops working.
func (a *Acceptor) currentKeys() []keytabEntry {
	keys, err := readKeys(a.cfg.Host, a.cfg.Login.Keytab, a.service)
	a.mu.Lock()
	changed := a.broken != (err != nil) || err == nil && !reflect.DeepEqual(keys, a.keys)
	if a.broken = err != nil; a.broken {
		keys = a.keys
	}
	a.keys = keys
	a.mu.Unlock()
	if changed {
		a.cfg.OnReload(keys[0].version, err)
	}
	return keys
}

// verify checks an AP-REQ (RFC 4120, section 3.2.3). The client receives the error, so the error
// names no file. Like Java, verify ignores the addresses in a ticket.
func (a *Acceptor) verify(req *messages.APReq) (ticket messages.EncTicketPart, auth types.Authenticator, err error) {
	if ticket, err = a.openTicket(&req.Ticket); err != nil {
		return ticket, auth, err
	}
	if err := open(ticket.Key, keyusage.AP_REQ_AUTHENTICATOR, req.EncryptedAuthenticator, &auth); err != nil {
		return ticket, auth, fmt.Errorf("cannot decrypt the authenticator with the ticket's session key: %w", err)
	}
	client, now := principal{ticket.CName.NameString, ticket.CRealm}, a.cfg.Host.Now()
	start := ticket.StartTime
	if start.IsZero() {
		start = ticket.AuthTime
	}
	switch offset := auth.CTime.Sub(now); {
	case !client.equal(principal{auth.CName.NameString, auth.CRealm}):
		err = fmt.Errorf("the ticket belongs to %s, but the authenticator names another principal", client)
	case offset.Abs() > a.skew:
		err = fmt.Errorf("clock skew too great: the client's time is %s and the broker's time is %s, but they may differ by at most %s", stamp(auth.CTime), stamp(now), a.skew)
	case now.After(ticket.EndTime.Add(a.skew)):
		err = fmt.Errorf("the ticket of %s expired at %s", client, stamp(ticket.EndTime))
	case start.After(now.Add(a.skew)):
		err = fmt.Errorf("the ticket of %s is not valid before %s: check the clocks of the KDC and the broker", client, stamp(start))
	case ticket.Flags.At(flags.Invalid) == 1:
		err = fmt.Errorf("the ticket of %s is postdated and has not been validated", client)
	case len(ticket.Transited.Contents) > 0 && ticket.Flags.At(flags.TransitedPolicyChecked) == 0:
		err = fmt.Errorf("the ticket of %s passed through other realms, and the KDC has not checked that path", client)
	case auth.Cksum.CksumType != gssChecksumType || len(auth.Cksum.Checksum) < gssChecksumBytes:
		err = errors.New("the authenticator has no GSSAPI checksum")
	default:
		err = a.cfg.Replays.add(req.EncryptedAuthenticator.Cipher, auth.CTime.Add(a.skew), now)
	}
	return ticket, auth, err
}

// openTicket decrypts a ticket. It tries every key of the service, because keytabs that were built
// from a password often have wrong key versions. The versions only explain a failure.
func (a *Acceptor) openTicket(t *messages.Ticket) (part messages.EncTicketPart, err error) {
	all, service := a.currentKeys(), principal{t.SName.NameString, t.Realm}
	var versions []uint32
	for _, e := range all {
		if e.key.KeyType != t.EncPart.EType || !e.of.equal(service) {
			continue
		}
		if open(e.key, keyusage.KDC_REP_TICKET, t.EncPart, &part) == nil {
			return part, nil
		}
		versions = append(versions, e.version)
	}
	switch version := uint32(t.EncPart.KVNO); {
	case !slices.ContainsFunc(all, func(e keytabEntry) bool { return e.of.equal(service) }):
		return part, fmt.Errorf("wrong service principal: the ticket is for %s, but this listener is %s: check sasl.kerberos.service.name and the broker's host name", service, principalsOf(all))
	case checkEncryptionType(t.EncPart.EType) != nil:
		return part, fmt.Errorf("the ticket for %s: %w", service, checkEncryptionType(t.EncPart.EType))
	case len(versions) == 0:
		return part, fmt.Errorf("the broker's keytab has no key of encryption type %d for %s", t.EncPart.EType, service)
	case version == 0 || slices.Contains(versions, version):
		return part, fmt.Errorf("cannot decrypt the ticket for %s with key version %d: the broker's keytab does not match the KDC that issued the ticket", service, version)
	case version > versions[0]:
		return part, fmt.Errorf("the ticket for %s uses key version %d, but the newest key version in the broker's keytab is %d: update the keytab", service, version, versions[0])
	default:
		return part, fmt.Errorf("the ticket for %s uses the old key version %d, and the broker's keytab has version %d: get a new ticket with kinit", service, version, versions[0])
	}
}
