package access

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
)

// addValues adds the new values of properties to the resources that changed has returned for a request.
func addValues(req kmsg.Request, on []auditResource) {
	lines := make([][]string, len(on))
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		for i, t := range r.Topics {
			for _, c := range t.Configs {
				lines[i] = append(lines[i], assignment(kmsg.ConfigResourceTypeTopic, c.Name, "=", c.Value))
			}
		}
	case *kmsg.AlterConfigsRequest:
		for i, resource := range r.Resources {
			for _, c := range resource.Configs {
				lines[i] = append(lines[i], assignment(resource.ResourceType, c.Name, "=", c.Value))
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for i, resource := range r.Resources {
			for _, c := range resource.Configs {
				operator, value := "=", c.Value
				switch c.Op {
				case kmsg.IncrementalAlterConfigOpDelete:
					value = nil
				case kmsg.IncrementalAlterConfigOpAppend:
					operator = "+="
				case kmsg.IncrementalAlterConfigOpSubtract:
					operator = "-="
				}
				lines[i] = append(lines[i], assignment(resource.ResourceType, c.Name, operator, value))
			}
		}
	case *kmsg.AlterClientQuotasRequest:
		for i, e := range r.Entries {
			for _, op := range e.Ops {
				value := new(strconv.FormatFloat(op.Value, 'f', -1, 64))
				if op.Remove {
					value = nil
				}
				lines[i] = append(lines[i], audit.Assignment(op.Key, "=", value))
			}
		}
	}
	for i := range on {
		all := strings.Join(lines[i], "\n")
		on[i].values = all[:min(len(all), settingsMax)]
	}
}

// assignment shows a value only if the property is known not to be a secret. An unknown name may be a misspelled one.
func assignment(of kmsg.ConfigResourceType, name, operator string, value *string) string {
	var entry *config.Entry
	switch of {
	case kmsg.ConfigResourceTypeTopic:
		entry = config.Lookup(config.ScopeTopic, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		entry = config.Lookup(config.ScopeGroup, name)
	case kmsg.ConfigResourceTypeBroker:
		entry = config.Lookup(config.ScopeBroker, name)
	}
	if value != nil && (entry == nil || entry.Sensitive) {
		value = new(audit.Hidden)
	}
	return audit.Assignment(name, operator, value)
}
