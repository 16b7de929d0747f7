package managed

import (
	"context"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// workerBytesMax limits the size of a response from a Connect worker.
const workerBytesMax = 16 << 20

// connectorWarnings lists the fields of a spec that the operator ignores.
func connectorWarnings(spec *resource.ConnectorSpec) (warnings []string) {
	if spec.AutoRestart != nil {
		warnings = append(warnings, "spec.autoRestart has no effect: the workers restart failed tasks up to the connector's restart.max")
	}
	if spec.ListOffsets != nil || spec.AlterOffsets != nil {
		warnings = append(warnings, "spec.listOffsets and spec.alterOffsets have no effect: use 'moldau connector offsets'")
	}
	return warnings
}

// checkConnector returns an error if a connector or one of its tasks has failed or has no worker.
func checkConnector(ctx context.Context, worker *connectclient.Client, name string) error {
	status, err := worker.Status(ctx, name)
	if err != nil {
		return fmt.Errorf("cannot read the status of the connector: %w", err)
	}
	for n, s := range append([]connectclient.State{status.Connector}, status.Tasks...) {
		if s.State == "RUNNING" || s.State == "PAUSED" || s.State == "STOPPED" {
			continue
		}
		what := "the connector"
		if n > 0 {
			what = fmt.Sprint("task ", n-1)
		}
		cause, _, _ := strings.Cut(s.Trace, "\n")
		return fmt.Errorf("%s has the state %s", what, strings.TrimSuffix(s.State+": "+cause, ": "))
	}
	return nil
}
