package resource

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// QuotaSpec is the spec of a KafkaQuota. It selects a user, a client ID, both, or an IP address.
type QuotaSpec struct {
	User            *string `json:"user,omitempty"`
	DefaultUser     bool    `json:"defaultUser,omitempty"`
	ClientID        *string `json:"clientId,omitempty"`
	DefaultClientID bool    `json:"defaultClientId,omitempty"`
	IP              *string `json:"ip,omitempty"`
	DefaultIP       bool    `json:"defaultIp,omitempty"`
	Quotas          *Quotas `json:"quotas"`
}

// Quotas holds the limits of a client on each broker.
type Quotas struct {
	ProducerByteRate       *float64 `json:"producerByteRate,omitempty"`
	ConsumerByteRate       *float64 `json:"consumerByteRate,omitempty"`
	RequestPercentage      *float64 `json:"requestPercentage,omitempty"`
	ControllerMutationRate *float64 `json:"controllerMutationRate,omitempty"`
	ConnectionCreationRate *float64 `json:"connectionCreationRate,omitempty"` // only for an IP address
}

// quotaField connects a field of Quotas with its key in Kafka.
type quotaField struct {
	name, key string
	value     **float64
	whole     bool
}

func (q *Quotas) fields() []quotaField {
	return []quotaField{
		{"producerByteRate", "producer_byte_rate", &q.ProducerByteRate, true},
		{"consumerByteRate", "consumer_byte_rate", &q.ConsumerByteRate, true},
		{"requestPercentage", "request_percentage", &q.RequestPercentage, false},
		{"controllerMutationRate", "controller_mutation_rate", &q.ControllerMutationRate, false},
		{"connectionCreationRate", "connection_creation_rate", &q.ConnectionCreationRate, true},
	}
}

// Values returns the limits by Kafka's keys.
func (q *Quotas) Values() map[string]float64 {
	values := map[string]float64{}
	for _, f := range q.fields() {
		if *f.value != nil {
			values[f.key] = **f.value
		}
	}
	return values
}

// QuotasOf is the inverse of Values. It also returns the sorted keys that Quotas has no field for.
func QuotasOf(values map[string]float64) (q *Quotas, unknown []string) {
	q, values = new(Quotas), maps.Clone(values)
	for _, f := range q.fields() {
		if value, ok := values[f.key]; ok {
			*f.value = &value
			delete(values, f.key)
		}
	}
	return q, slices.Sorted(maps.Keys(values))
}

func (q *Quotas) check(c *checker, ip bool) {
	if q == nil {
		return
	}
	for _, f := range q.fields() {
		switch path, value := "spec.quotas."+f.name, *f.value; {
		case value == nil:
		case *value <= 0 || math.IsNaN(*value) || math.IsInf(*value, 0):
			c.failf(path, "invalid value %v for %s: must be positive", *value, path)
		case f.whole && *value != math.Trunc(*value):
			c.failf(path, "invalid value %v for %s: must be a whole number", *value, path)
		case ip && f.value != &q.ConnectionCreationRate:
			c.failf(path, "%s does not apply to an IP address", f.name)
		case !ip && f.value == &q.ConnectionCreationRate:
			c.failf(path, "%s applies only to an IP address", f.name)
		}
	}
}

// Kind implements Spec.
func (*QuotaSpec) Kind() string { return KindQuota }

// Entity returns the selected entity in the form `user=alice client-id=<default>`. It quotes ambiguous names.
func (s *QuotaSpec) Entity() string {
	var parts []string
	add := func(kind string, name *string, isDefault bool) {
		switch {
		case isDefault:
			parts = append(parts, kind+"=<default>")
		case name != nil && (*name == "" || strings.ContainsAny(*name, ` "<`)):
			parts = append(parts, kind+"="+strconv.Quote(*name))
		case name != nil:
			parts = append(parts, kind+"="+*name)
		}
	}
	add("user", s.User, s.DefaultUser)
	add("client-id", s.ClientID, s.DefaultClientID)
	add("ip", s.IP, s.DefaultIP)
	return strings.Join(parts, " ")
}

func (s *QuotaSpec) target(string) string { return s.Entity() }

func (s *QuotaSpec) check(c *checker) {
	user, client, ip := count(s.User != nil, s.DefaultUser), count(s.ClientID != nil, s.DefaultClientID), count(s.IP != nil, s.DefaultIP)
	switch {
	case max(user, client, ip) > 1:
		c.failf("spec", "user, clientId and ip exclude defaultUser, defaultClientId and defaultIp, respectively")
	case (ip > 0) == (user+client > 0):
		c.failf("spec", "a quota must select a user, a client ID, both, or an IP address")
	case s.Quotas == nil:
		c.failf("spec", "spec.quotas is required")
	default:
		c.claim("the quota of " + s.Entity())
		s.Quotas.check(c, ip > 0)
	}
}
