package config

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/hazard"
	"github.com/moldau/moldau/internal/client/clikit"
)

// ConfirmLosses asks the user before changes remove records. Without a terminal, or with --yes, it only
// warns about the records that it could count. The resources must have one type.
func (f *ChangeFlags) ConfirmLosses(a *clikit.App, changes []kadm.AlterConfig, resources ...admin.ConfigResource) error {
	if !admin.IsHazardous(resources[0], changes) {
		return nil
	}
	WarnOfMissingUnit(a, f.set)
	asks := a.Interactive() && !*f.yes
	var questions []string
	err := a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		estimate, cancel := context.WithTimeout(ctx, admin.BrokerTimeout(a.Timeout))
		defer cancel()
		var losses []admin.Loss
		for _, r := range resources {
			losses = append(losses, client.Losses(estimate, r, changes, time.Now())...)
		}
		for _, loss := range losses {
			if asks {
				questions = append(questions, loss.String())
			} else if loss.Records > 0 {
				fmt.Fprintf(a.Err, "warning: %s\n", clikit.Printable(loss.String()))
			}
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return errors.New("changed nothing: interrupted")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.ConfirmLosses(questions)
}

// WarnOfMissingUnit warns a user in a terminal about a retention time that probably means days or seconds.
// A new or empty topic has no records to count, but it would lose its future records. Each element of
// configs has the form key=value.
func WarnOfMissingUnit(a *clikit.App, configs []string) {
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		ms, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64) // 0 for a value with a unit
		isRetention := name == hazard.TopicRetention || name == hazard.BrokerRetention
		if isRetention && ms > 0 && ms < time.Hour.Milliseconds() && a.OutputIsTerminal() {
			fmt.Fprintf(a.Err, "warning: %s=%d means %s; for a longer time, add a unit, as in 7d\n", name, ms, units.Readable(name, value))
		}
	}
}
