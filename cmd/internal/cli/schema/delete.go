package schema

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

// schemaDeletion holds the arguments of the delete command.
type schemaDeletion struct {
	subject   string
	version   int
	whole     bool // all versions of the subject
	permanent bool
}

func (s *schemas) deleteCommand() *cobra.Command {
	var d schemaDeletion
	c := &cobra.Command{Use: "delete SUBJECT[:VERSION]", Short: "Delete a subject or a version; after a soft delete, records can still be decoded", Args: cobra.ExactArgs(1)}
	c.Flags().BoolVar(&d.permanent, "permanent", false, "permanently delete a soft-deleted schema; its records can no longer be decoded")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) (err error) {
		if d.subject, d.version, err = subjectVersion(args[0]); err != nil {
			return err
		}
		d.whole = d.subject == args[0]
		r, err := s.client()
		if err != nil {
			return err
		}
		do, did := d.run, "deleted"
		if *dryRun {
			do, did = d.preview, "would delete"
		}
		versions, err := do(c.Context(), r)
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(versions)
		}
		s.app.Printlnf("%s %s of %s", did, clikit.Count(len(versions), "version"), d.subject)
		return nil
	}
	return c
}

// run performs the deletion and returns the deleted versions.
func (d *schemaDeletion) run(ctx context.Context, r *registryclient.Client) (versions []int, err error) {
	if d.whole {
		return r.DeleteSubject(ctx, d.subject, d.permanent)
	}
	version, err := r.DeleteVersion(ctx, d.subject, d.version, d.permanent)
	return []int{version}, err
}

// preview returns the versions that run would delete. The REST API has no dry run, so preview
// performs the registry's checks of the versions, the mode and the references.
func (d *schemaDeletion) preview(ctx context.Context, r *registryclient.Client) (versions []int, err error) {
	live, err := r.Versions(ctx, d.subject, false)
	if err != nil && jsonapi.CodeOf(err) != registryclient.NoSubject {
		return nil, err
	}
	if d.whole {
		versions, err = r.Versions(ctx, d.subject, true)
	} else {
		var one registryclient.Schema
		one, err = r.Version(ctx, d.subject, d.version, true)
		versions = []int{one.Version}
	}
	if err != nil {
		return nil, err
	}
	stillLive := slices.DeleteFunc(live, func(v int) bool { return !slices.Contains(versions, v) })
	switch {
	case d.permanent && len(stillLive) > 0:
		return nil, fmt.Errorf("version %d of %s must be soft-deleted first: delete it without --permanent", stillLive[0], d.subject)
	case !d.permanent && len(stillLive) == 0:
		return nil, fmt.Errorf("version %d of %s is already soft-deleted: use --permanent to delete it permanently", slices.Max(append(versions, 0)), d.subject)
	case !d.permanent:
		versions = stillLive
	}
	if mode := modeOf(ctx, r, d.subject); strings.HasPrefix(mode, "READONLY") {
		return nil, fmt.Errorf("%s is in mode %s", d.subject, mode)
	}
	for _, version := range versions {
		if err := d.checkUnreferenced(ctx, r, version); err != nil {
			return nil, err
		}
	}
	return versions, nil
}

// checkUnreferenced fails if a schema that is not being deleted references the version.
func (d *schemaDeletion) checkUnreferenced(ctx context.Context, r *registryclient.Client, version int) error {
	ids, err := r.ReferencedBy(ctx, d.subject, version, d.permanent)
	if err != nil {
		return err
	}
	for _, id := range ids {
		subjects, err := r.SubjectsOf(ctx, id, d.subject, d.permanent)
		if err != nil {
			return err
		}
		for _, by := range subjects {
			if !d.whole || by != d.subject {
				return fmt.Errorf("version %d of %s cannot be deleted: schema %d of %s refers to it", version, d.subject, id, by)
			}
		}
	}
	return nil
}
