package quota

import (
	"maps"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metaimage"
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
	of        map[limited]float64
	addresses map[part]float64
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

// Of returns the quotas of an image.
func Of(img *metaimage.Image) *Limits {
	l := &Limits{img: img, of: map[limited]float64{}, addresses: map[part]float64{}}
	for record := range img.Quotas() {
		l.set(record)
	}
	return l
}

// At returns the quotas of an image. It applies only the changes since l, which may be nil. An address can
// have several spellings, of which all nodes must prefer the same, so its change rebuilds everything.
func (l *Limits) At(img *metaimage.Image) *Limits {
	switch {
	case l == nil || l.img == nil:
		return Of(img)
	case l.img.SameQuotas(img):
		return l
	}
	next := &Limits{img: img, of: maps.Clone(l.of), addresses: maps.Clone(l.addresses), mutations: l.mutations}
	added, removed := img.QuotasSince(l.img)
	for _, record := range removed {
		at, address := entityOf(record)
		if address.present {
			return Of(img)
		}
		next.remove(at)
	}
	for _, record := range added {
		if _, address := entityOf(record); address.present {
			return Of(img)
		}
		next.set(record)
	}
	return next
}

func entityOf(record *metarecord.ClientQuota) (at limited, address part) {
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
			address = part{true, acl.Address(p.name)}
		}
	}
	return at, address
}

func (l *Limits) set(record *metarecord.ClientQuota) {
	switch at, address := entityOf(record); {
	case address.present && record.Key == Connected:
		l.addresses[address] = record.Value
	case at.user.present || at.client.present:
		l.remove(at)
		l.of[at] = record.Value
		if at.key == Mutation {
			l.mutations++
		}
	}
}

func (l *Limits) remove(at limited) {
	if _, found := l.of[at]; found && at.key == Mutation {
		l.mutations--
	}
	delete(l.of, at)
}

// None reports whether no client has a quota.
func (l *Limits) None() bool { return len(l.of) == 0 }

// Mutations reports whether any controller mutation quota exists.
func (l *Limits) Mutations() bool { return l.mutations > 0 }

// Address returns the quota of new connections per second for an IP address.
func (l *Limits) Address(host string) (rate float64, ok bool) {
	if rate, ok = l.addresses[part{true, host}]; !ok {
		rate, ok = l.addresses[part{present: true}]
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
		if limit, ok := l.of[at]; ok {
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
