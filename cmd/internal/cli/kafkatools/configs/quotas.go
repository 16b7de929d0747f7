package configs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

// quotaEntity is an entity type that has quotas, with its names in the protocol and in the output.
type quotaEntity struct{ kind, protocol, label string }

var quotaEntities = [...]quotaEntity{{users, "user", "user-principal"}, {clients, "client-id", "client-id"}, {ips, "ip", "ip"}}

func protocolName(kind string) string {
	return quotaEntities[slices.IndexFunc(quotaEntities[:], func(q quotaEntity) bool { return q.kind == kind })].protocol
}

func isClientQuota(name string) bool {
	return slices.Contains([]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}, name)
}

// quotas returns the quotas of the entities that e selects.
func quotas(client *adminclient.Client, e entity) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	req := &kmsg.DescribeClientQuotasRequest{Strict: true}
	for i, kind := range e.kinds {
		component := kmsg.DescribeClientQuotasRequestComponent{EntityType: protocolName(kind), MatchType: kmsg.QuotasMatchTypeAny}
		if i < len(e.names) && e.names[i] == "" {
			component.MatchType = kmsg.QuotasMatchTypeDefault
		} else if i < len(e.names) {
			component.MatchType, component.Match = kmsg.QuotasMatchTypeExact, &e.names[i]
		}
		req.Components = append(req.Components, component)
	}
	resp, err := adminclient.Do[*kmsg.DescribeClientQuotasResponse](client, adminclient.Any(), req)
	if err != nil {
		return nil, err
	}
	return resp.Entries, nil
}

// entityHash returns the hash code of Kafka's ClientQuotaEntity.
func entityHash(entry kmsg.DescribeClientQuotasResponseEntry) int32 {
	hash := int32(31)
	for _, part := range entry.Entity {
		name := int32(0)
		if part.Name != nil {
			name = lang.Hash(*part.Name)
		}
		hash += lang.Hash(part.Type) ^ name
	}
	return hash
}

func describeQuotasAndUsers(c *tool.Call, client *adminclient.Client, e entity) error {
	entries, err := quotas(client, e)
	if err != nil {
		return err
	}
	for _, entry := range java.Order(entries, len(entries), entityHash) {
		var parts, values []string
		for _, q := range quotaEntities {
			for _, part := range entry.Entity {
				if part.Type == q.protocol && part.Name == nil {
					parts = append(parts, "the default "+q.label)
				} else if part.Type == q.protocol {
					parts = append(parts, q.label+" '"+*part.Name+"'")
				}
			}
		}
		for _, v := range java.Order(entry.Values, len(entry.Values), func(v kmsg.DescribeClientQuotasResponseEntryValue) int32 { return lang.Hash(v.Key) }) {
			values = append(values, v.Key+"="+lang.Double(v.Value))
		}
		c.Printf("Quota configs for %s are %s\n", strings.Join(parts, ", "), strings.Join(values, ", "))
	}
	if e.is(clients, ips) || slices.Contains(e.names, "") {
		return nil
	}
	return describeCredentials(c, client, e.names)
}

// alterQuotasOrUser changes either quotas or SCRAM credentials.
func alterQuotasOrUser(client *adminclient.Client, e entity, ch changes) error {
	names := slices.Concat(ch.added(), ch.deleted)
	if e.is(ips) {
		if unknown := without(names, func(name string) bool { return name == "connection_creation_rate" }); len(unknown) > 0 {
			return tool.Failf("Only connection quota configs can be added for 'ips' using --bootstrap-server. Unexpected config names: %s", strings.Join(unknown, ","))
		}
		return alterQuotas(client, e, ch)
	}
	what, kind, known := "quota and SCRAM credential", users, func(name string) bool { return isClientQuota(name) || isMechanism(name) }
	if e.is(clients) {
		what, kind, known = "quota", clients, isClientQuota
	}
	const unexpected = "Only %s configs can be %s for '%s' using --bootstrap-server. Unexpected config names: %s(%s)"
	added, deleted := without(ch.added(), known), without(ch.deleted, known)
	switch {
	case len(added) > 0:
		return tool.Failf(unexpected, what, "added", kind, "Set", strings.Join(added, ", "))
	case len(deleted) > 0:
		return tool.Failf(unexpected, what, "deleted", kind, "ArrayBuffer", strings.Join(deleted, ", "))
	case !slices.ContainsFunc(names, isMechanism):
		return alterQuotas(client, e, ch)
	case e.names[0] == "":
		return tool.Failf("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.")
	case slices.ContainsFunc(names, isClientQuota):
		return tool.Failf("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.")
	}
	return alterCredentials(client, e.names[0], ch)
}

func alterQuotas(client *adminclient.Client, e entity, ch changes) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	if len(ch.deleted) > 0 {
		current, err := quotas(client, e)
		unset := without(ch.deleted, func(name string) bool {
			return len(current) > 0 && slices.ContainsFunc(current[0].Values, func(v kmsg.DescribeClientQuotasResponseEntryValue) bool { return v.Key == name })
		})
		if len(unset) > 0 {
			return cmp.Or(err, tool.Failf("Invalid config(s): %s", strings.Join(unset, ",")))
		}
	}
	for i, kind := range e.kinds {
		part := kmsg.AlterClientQuotasRequestEntryEntity{Type: protocolName(kind)}
		if e.names[i] != "" {
			part.Name = &e.names[i]
		}
		entry.Entity = append(entry.Entity, part)
	}
	for _, name := range ch.added() {
		value, err := strconv.ParseFloat(strings.TrimSpace(ch.set[name]), 64)
		if err != nil {
			return tool.Failf("Cannot parse quota configuration value for %s: %s", name, ch.set[name])
		}
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Value: value})
	}
	for _, name := range ch.deleted {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Remove: true})
	}
	return client.Change(adminclient.Controller(), &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}})
}
