package declare

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/security/redact"
)

// comparison defines how the properties of a kind of object are compared.
type comparison struct {
	equal func(name, want, have string) bool
	// kept reports whether a property stays although the resource does not list it. It may be nil.
	kept func(name string) bool
	// owner explains which other tool owns a property, or returns "". It may be nil.
	owner func(name string) string
}

// diff returns the edits that turn have into the settings of o, and their masked description.
func (p *planner) diff(o *object, have map[string]setting, by comparison) (edits []kadm.AlterConfig, fields []Field) {
	if by.owner == nil {
		by.owner = func(string) string { return "" }
	}
	for _, name := range sortedKeys(o.settings) {
		want := o.settings[name]
		old, exists := have[name]
		switch {
		case want.unknown && !exists:
			p.failf(o.from, "spec.config."+name, "cannot read spec.config.%s: %v", name, want.missing)
		case want.unknown:
		case old.unknown && !p.opts.UpdateSecrets:
			p.warnf(o.from, "spec.config."+name, "left %s unchanged, because the cluster does not reveal it; %s", name, updateSecretsHint)
		case exists && !old.unknown && by.equal(name, want.value, old.value):
		case by.owner(name) != "":
			p.warnf(o.from, "spec.config."+name, "left %s unchanged, because %s", name, by.owner(name))
		default:
			edits = append(edits, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &want.value})
			secret := want.secret || old.secret
			f := Field{Name: name, New: shown(name, want.value, secret)}
			if exists {
				f.Old = shown(name, old.value, secret)
			}
			fields = append(fields, f)
		}
	}
	for _, name := range sortedKeys(have) {
		if _, listed := o.settings[name]; !listed && by.owner(name) == "" && (by.kept == nil || !by.kept(name)) {
			edits = append(edits, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
			fields = append(fields, Field{Name: name, Old: shown(name, have[name].value, have[name].secret)})
		}
	}
	return edits, fields
}

const updateSecretsHint = "--update-secrets writes it"

// shown returns a value as a plan displays it.
func shown(name, value string, secret bool) *string {
	switch {
	case isReference(value):
	case secret || isWhollySecret(name, value):
		value = redact.Mask
	default:
		value = redact.Text(value)
	}
	return &value
}

// isSecret reports whether a property seems to contain a secret.
// The result is also true if a worker has masked the secret.
func isSecret(name, value string) bool {
	return value != "" && !isReference(value) && (isWhollySecret(name, value) || redact.Text(value) != value || len(redact.Embedded(value)) > 0)
}

// credential matches the secrets that redact.Text does not find: private keys, the keys in Azure's
// connection strings, and the USER/PASSWORD of Oracle's URLs.
var credential = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)PRIVATE KEY-----|accountkey\s*=|jdbc:oracle:\w+:[^@/]+/[^@]+@`)
})

// isWhollySecret reports whether no part of a value may be shown. An HTTP header of any name can carry a credential.
func isWhollySecret(name, value string) bool {
	headers := strings.HasSuffix(strings.TrimSuffix(name, ".additional"), "headers") && strings.Contains(value, ":")
	return headers || redact.IsSecretName(name) || strings.HasSuffix(name, ".pass") || credential().MatchString(value)
}

// isReference reports whether a value consists of a reference to a config provider, such as ${env:NAME}.
func isReference(value string) bool {
	return strings.HasPrefix(value, "${") && strings.Index(value, "}") == len(value)-1 && strings.Contains(value, ":")
}

// sameConfig reports whether Kafka parses two texts as the same value. Brokers return values in
// their own format, such as 1.0 for 1 and "compact,delete" for "compact, delete".
func sameConfig(_, want, have string) bool {
	return want == have || slices.EqualFunc(splitList(want), splitList(have), func(a, b string) bool {
		i, errA := strconv.ParseInt(a, 10, 64)
		j, errB := strconv.ParseInt(b, 10, 64)
		if errA == nil && errB == nil {
			return i == j
		}
		x, errA := strconv.ParseFloat(a, 64)
		y, errB := strconv.ParseFloat(b, 64)
		return a == b || errA == nil && errB == nil && x == y || (b == "true" || b == "false") && strings.EqualFold(a, b)
	})
}

// splitList returns the distinct elements of a comma-separated list.
func splitList(text string) (list []string) {
	seen := map[string]bool{"": true}
	for element := range strings.SplitSeq(text, ",") {
		if element = strings.TrimSpace(element); !seen[element] {
			seen[element] = true
			list = append(list, element)
		}
	}
	return list
}

// isTransient reports whether a config records the progress of an operation. An export omits such a config.
func isTransient(name, value string) bool {
	return strings.HasSuffix(name, ".replication.throttled.replicas") && value != "*" || name == "moldau.maintenance" ||
		strings.HasPrefix(name, mirrorapi.ConfigPrefix) || strings.HasPrefix(name, ownership.ThrottlePrefix) || strings.HasPrefix(name, ownership.OperatorPrefix) ||
		name == "moldau.retention.paused" || name == backupapi.DrillProperty
}

// isOperational reports whether reassignments, mirrors, drains, restores or services set a config. Removing such
// a config would disturb the operation, so it stays although a resource does not list it.
func isOperational(name string) bool {
	return isTransient(name, "") || isRate(name) || name == "cordoned.log.dirs" || name == ownership.ReplicasProperty
}
