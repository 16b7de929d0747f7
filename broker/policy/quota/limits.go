package quota

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Kafka's names of the quotas.
const (
	Produce   = "producer_byte_rate"
	Fetch     = "consumer_byte_rate"
	Request   = "request_percentage"       // percent of one CPU
	Mutation  = "controller_mutation_rate" // partitions created and deleted
	Connected = "connection_creation_rate" // per IP address
)

// The entity types that can have quotas.
const (
	User     = "user"
	ClientID = "client-id"
	Address  = "ip"
)

// Payer identifies the client whose quotas a request is charged to.
type Payer struct{ User, ClientID string }

// Account identifies the clients that share a quota. It includes the quota's value, so changing a
// quota clears the debt of only those clients.
type Account struct {
	key, user, client string
	limit             float64
}

// Limits holds the quotas of one metadata image. The zero value has none.
type Limits struct {
	img       *metaimage.Image
	of        pmap.View[limited, float64]
	addresses pmap.View[spelled, float64]
	mutations int // the number of controller mutation quotas
}

// limited is an entity together with the name of a quota.
type limited struct {
	key          string
	user, client part
}

// part is one component of an entity. A present component without a name is the default entity.
type part struct {
	present bool
	name    string
}

// spelled is an address in one of its spellings, each of which can have a quota.
type spelled struct {
	address  part
	spelling string
}

func comparePart(a, b part) int {
	switch {
	case a.present == b.present:
		return strings.Compare(a.name, b.name)
	case a.present:
		return 1
	}
	return -1
}

func compareLimited(a, b limited) int {
	if c := comparePart(a.user, b.user); c != 0 {
		return c
	}
	if c := comparePart(a.client, b.client); c != 0 {
		return c
	}
	return strings.Compare(a.key, b.key)
}

func compareSpelled(a, b spelled) int {
	return cmp.Or(comparePart(a.address, b.address), strings.Compare(a.spelling, b.spelling))
}

// Of returns the quotas of an image.
func Of(img *metaimage.Image) *Limits {
	none := Limits{
		of:        pmap.New[limited, float64](compareLimited).View(),
		addresses: pmap.New[spelled, float64](compareSpelled).View(),
	}
	return none.with(img, slices.Collect(img.Quotas()), nil)
}

// At returns the quotas of an image. It applies only the changes since l, which may be nil.
func (l *Limits) At(img *metaimage.Image) *Limits {
	switch {
	case l == nil || l.img == nil:
		return Of(img)
	case l.img.SameQuotas(img):
		return l
	}
	added, removed := img.QuotasSince(l.img)
	return l.with(img, added, removed)
}

// with returns the quotas of img, which differ from l by the given records.
func (l *Limits) with(img *metaimage.Image, added, removed []*metarecord.ClientQuota) *Limits {
	of, addresses := pmap.Map[limited, float64](l.of).Edit(), pmap.Map[spelled, float64](l.addresses).Edit()
	mutations := l.mutations
	for _, record := range removed {
		switch at, ip := entityOf(record); {
		case ip.address.present && at.key == Connected:
			addresses.Delete(ip)
		case of.Delete(at) && at.key == Mutation:
			mutations--
		}
	}
	for _, record := range added {
		switch at, ip := entityOf(record); {
		case ip.address.present && at.key == Connected:
			addresses.Set(ip, record.Value)
		case at.user.present || at.client.present:
			if _, found := of.Get(at); !found && at.key == Mutation {
				mutations++
			}
			of.Set(at, record.Value)
		}
	}
	return &Limits{img: img, of: of.Map().View(), addresses: addresses.Map().View(), mutations: mutations}
}

func entityOf(record *metarecord.ClientQuota) (at limited, ip spelled) {
	at.key = record.Key
	for _, e := range record.Entity {
		p := part{present: true}
		if e.EntityName != nil {
			p.name = *e.EntityName
		}
		switch e.EntityType {
		case User:
			at.user = p
		case ClientID:
			at.client = p
		case Address:
			ip = spelled{part{true, acl.Address(p.name)}, p.name}
		}
	}
	return at, ip
}

// None reports whether no client has a quota.
func (l *Limits) None() bool { return l.of.Len() == 0 }

// Mutations reports whether any controller mutation quota exists.
func (l *Limits) Mutations() bool { return l.mutations > 0 }

// Address returns the quota of new connections per second for an IP address.
func (l *Limits) Address(host string) (rate float64, ok bool) {
	if rate, ok = l.ofAddress(part{true, host}); !ok {
		rate, ok = l.ofAddress(part{present: true})
	}
	return rate, ok
}

// ofAddress returns the quota of the last spelling of an address, so that all nodes prefer the same.
func (l *Limits) ofAddress(address part) (rate float64, ok bool) {
	for ip, value := range l.addresses.From(spelled{address: address}) {
		if ip.address != address {
			break
		}
		rate, ok = value, true
	}
	return rate, ok
}

// Find returns the most specific quota that applies to a client.
func (l *Limits) Find(key string, by Payer) (limit float64, account Account, ok bool) {
	named, defaultPart := func(name string) part { return part{true, name} }, part{present: true}
	user, client := by.User, by.ClientID
	for _, at := range [...]limited{
		{key, named(user), named(client)}, {key, named(user), defaultPart}, {key, named(user), part{}},
		{key, defaultPart, named(client)}, {key, defaultPart, defaultPart}, {key, defaultPart, part{}},
		{key, part{}, named(client)}, {key, part{}, defaultPart},
	} {
		if limit, ok := l.of.Get(at); ok {
			account := Account{key: key, limit: limit}
			if at.user.present {
				account.user = user
			}
			if at.client.present {
				account.client = client
			}
			return limit, account, true
		}
	}
	return 0, Account{}, false
}
