package clikit

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/servicestate"
)

// Exposure is the flag that permits ACLs on the state topics of services.
type Exposure struct{ permitted bool }

// ExposeFlag adds --expose-service-state to a command that creates ACLs.
func ExposeFlag(c *cobra.Command) *Exposure {
	e := new(Exposure)
	c.Flags().BoolVar(&e.permitted, servicestate.Flag, false, servicestate.FlagUsage)
	return e
}

// Check returns an error if ACLs expose the state of a service, and the flag is not set.
func (e *Exposure) Check(ctx context.Context, client *admin.Client, rules []acl.Rule) error {
	if e.permitted || len(rules) == 0 {
		return nil
	}
	return client.CheckExposure(ctx, rules)
}
