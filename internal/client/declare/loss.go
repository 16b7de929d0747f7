package declare

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin/hazard"
)

// lossOf explains which data edits to the configs of a topic or a broker lose, or returns "".
func lossOf(have *configs, edits []kadm.AlterConfig, topic bool) string {
	var losses []string
	for _, edit := range edits {
		inherited, ok := have.inherited[edit.Name]
		if !ok {
			inherited = hazard.Unknown
		}
		before, after := inherited, inherited
		own, ok := have.own[edit.Name]
		if ok {
			before = own.value
		}
		if edit.Op == kadm.SetConfig {
			after = *edit.Value
		} else if own.unknown {
			losses = append(losses, edit.Name+" is a secret that cannot be read back")
		}
		for _, h := range hazard.All() {
			if h.Name(topic) == edit.Name && h.Loses(before, after) {
				losses = append(losses, fmt.Sprintf("%s changes from %s to %s, so %s", edit.Name, before, after, h.Effect))
			}
		}
	}
	return strings.Join(losses, "; ")
}
