// Package apply implements "moldau apply" and "moldau get", which keep the state of a cluster in YAML files.
package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/manifest"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// command holds the flags of the apply command.
type command struct {
	services
	paths                     []string
	dryRun                    *bool
	prune, yes, updateSecrets bool
	pruneKinds, pruneNames    []string
	secretsDir                string
	expose                    *clikit.Exposure
	moves                     moving.Flags
}

// Command returns the apply command.
func Command(a *clikit.App) *cobra.Command {
	s := &command{services: services{app: a}}
	c := &cobra.Command{
		Use: "apply -f PATH", Short: "Bring a cluster to the state that YAML files describe",
		Long: `Bring topics, configs, users, ACLs, quotas, tenants, schemas and connectors to
the state that YAML files describe. Strimzi's KafkaTopic, KafkaUser and
KafkaConnector files are accepted too.

If a file is invalid, nothing changes. Objects that no file declares are deleted
only with --prune. A change that deletes an object or loses data needs a
confirmation, or --yes.`,
		Example: `  moldau apply -f cluster/ --dry-run
  moldau apply -f topics.yaml -f users.yaml
  moldau apply -f cluster/ --prune --prune-names 'billing.*' --yes`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clikit.Usagef("unexpected argument %q: put -f before each path, or name a directory", args[0])
			}
			return nil
		},
		RunE: func(*cobra.Command, []string) error { return s.run() },
	}
	f := c.Flags()
	f.StringArrayVarP(&s.paths, "filename", "f", nil, "YAML file, directory that is read recursively, or - for the standard input (repeatable)")
	f.BoolVar(&s.prune, "prune", false, "delete undeclared objects of the kinds that the files contain")
	f.StringSliceVar(&s.pruneKinds, "prune-kinds", nil, "with --prune, the kinds to delete: "+kindList())
	f.StringArrayVar(&s.pruneNames, "prune-names", nil, "with --prune, delete only objects whose names match this pattern, in which * matches any text (repeatable)")
	f.BoolVarP(&s.yes, "yes", "y", false, "do not ask before deleting objects or losing data")
	f.BoolVar(&s.updateSecrets, "update-secrets", false, "write the passwords and secret configs that cannot be compared with their current values")
	f.StringVar(&s.secretsDir, "secrets-dir", "", "directory with a file NAME/KEY for each secretKeyRef, which also receives generated passwords (default ~/.config/moldau/secrets/CLUSTER-ID)")
	s.dryRun = clikit.DryRunFlag(c)
	s.expose = clikit.ExposeFlag(c)
	s.moves.Register(f)
	s.register(c)
	return c
}

func (s *command) run() error {
	if len(s.paths) == 0 || slices.Contains(s.paths, "") {
		return clikit.Usagef("no file given: pass -f with a file or a directory")
	}
	if !s.prune && len(s.pruneKinds)+len(s.pruneNames) > 0 {
		return clikit.Usagef("--prune-kinds and --prune-names require --prune")
	}
	kinds, err := parseKinds(s.pruneKinds)
	if err != nil {
		return err
	}
	set, err := manifest.Load(s.paths, s.app.In)
	s.warn(set.Warnings)
	if err != nil {
		return s.reject(err)
	}
	removeBrokerUnits(set.Resources)
	var scope declare.Scope
	if s.prune {
		if scope.Kinds = kinds; len(kinds) == 0 {
			scope = declare.ScopeLike(set.Resources)
		}
		scope = restrict(scope, s.pruneNames)
	}
	return moving.WithClient(s.app, func(ctx context.Context, client *admin.Client) error { return s.apply(ctx, client, set, scope) })
}

func (s *command) apply(ctx context.Context, client *admin.Client, set *manifest.Set, scope declare.Scope) error {
	declared := declare.ScopeLike(set.Resources)
	target, err := s.target(client, slices.Concat(declared.Kinds, scope.Kinds), declared.Contains(registryConfig()))
	if err != nil {
		return err
	}
	target.Moves = s.moves.Limits
	store, err := s.openSecrets(ctx, client)
	if err != nil {
		return err
	}
	opts := declare.Options{Secrets: store.read, StorePassword: store.writePassword, UpdateSecrets: s.updateSecrets, Prune: scope}
	opts.CheckGrants = func(rules []acl.Rule) error {
		ctx, cancel := client.Bound(ctx)
		defer cancel()
		return s.expose.Check(ctx, client, rules)
	}
	plan, err := declare.Prepare(ctx, target, set.Resources, opts)
	if err != nil {
		return s.reject(err)
	}
	if len(plan.Changes) > 0 {
		plan.Warnings = append(plan.Warnings, operatorWarnings(set.Resources)...)
	}
	s.warn(plan.Warnings)
	plan.Warnings = append(plan.Warnings, set.Warnings...)
	if !s.app.JSON() {
		printChanges(s.app.Out, plan.Changes)
	}
	if *s.dryRun || len(plan.Changes) == 0 {
		return s.printResult(plan)
	}
	if err := s.confirm(ctx, plan); err != nil {
		return err
	}
	failure := declare.Execute(ctx, target, plan)
	if failure == nil {
		s.await(ctx, target, plan)
	}
	return errors.Join(s.printResult(plan), failure)
}

// await makes sure that a following command sees the changes.
func (s *command) await(ctx context.Context, target *declare.Target, plan *declare.Plan) {
	if slices.ContainsFunc(plan.Changes, func(c *declare.Change) bool { return c.Kind == declare.User && "User:"+c.Name == target.Caller }) {
		return // new connections need the new password
	}
	ctx, cancel := context.WithTimeout(ctx, s.app.Timeout)
	defer cancel()
	missing, err := declare.Await(ctx, target, plan)
	if err != nil {
		moving.Notef(s.app, "warning: cannot check the result: %v", err)
	}
	var warnings resource.Problems
	for _, c := range missing {
		warnings = append(warnings, resource.Problem{Message: fmt.Sprintf("the cluster accepted all changes, but the next run would again %s", c)})
	}
	s.warn(warnings)
}

// operatorWarnings reports the parts of resources that only an operator can act on.
func operatorWarnings(resources []resource.Resource) (warnings resource.Problems) {
	cluster := ""
	for i := range resources {
		r := &resources[i]
		switch spec := r.Spec.(type) {
		case *resource.ConnectorSpec:
			if spec.AutoRestart != nil || spec.ListOffsets != nil || spec.AlterOffsets != nil {
				warnings = append(warnings, r.Problemf("spec", "autoRestart, listOffsets and alterOffsets have no effect without an operator"))
			}
			continue // its label names a Connect cluster
		case *resource.UserSpec:
			if a := spec.Authentication; a != nil && a.Type == resource.TLS {
				warnings = append(warnings, r.Problemf("spec.authentication", "apply issues no certificates: the user needs one with the subject %s (see \"moldau cert\")", r.Target()))
			}
		}
		for _, label := range []string{"strimzi.io/cluster", resource.Group + "/cluster"} {
			if name := r.Labels[label]; cluster == "" {
				cluster = name
			} else if name != "" && name != cluster {
				warnings = append(warnings, r.Problemf("metadata.labels", "the labels name the clusters %s and %s, but apply sends all resources to one cluster", cluster, name))
			}
		}
	}
	return warnings
}
