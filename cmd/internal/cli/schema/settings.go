package schema

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

func (s *schemas) compatCommand() *cobra.Command {
	var all, reset bool
	c := &cobra.Command{
		Use: "compat [SUBJECT] [LEVEL]", Short: "Show or set the compatibility level", Args: cobra.MaximumNArgs(2),
		Long:    "Show or set the compatibility level of a subject. Without a subject, show the global\nlevel. Use --all to set the global level.\n\nThe levels are none, backward, forward, full, backward_transitive, forward_transitive\nand full_transitive.",
		Example: "  moldau schema compat orders-value\n  moldau schema compat orders-value full\n  moldau schema compat --all backward",
	}
	c.Flags().BoolVar(&all, "all", false, "change the global setting instead of a subject's")
	c.Flags().BoolVar(&reset, "reset", false, "delete the subject's setting, so that the global setting applies")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return s.setting(c.Context(), setting{
			command: "compat", section: registryclient.Config, set: "compatibility", get: "compatibilityLevel", none: registryclient.NoConfig,
			values: []string{"none", "backward", "forward", "full", "backward_transitive", "forward_transitive", "full_transitive"},
		}, args, all, reset)
	}
	return c
}

func (s *schemas) modeCommand() *cobra.Command {
	var all, reset, force bool
	c := &cobra.Command{
		Use: "mode [SUBJECT] [MODE]", Short: "Show or set the mode of a subject or of the registry", Args: cobra.MaximumNArgs(2),
		Long: "Show or set the mode of a subject. Without a subject, show the global mode. Use --all\nto set the global mode.\n\nThe modes are readwrite, readonly and import. In import mode, clients choose the\nschema IDs.",
	}
	c.Flags().BoolVar(&all, "all", false, "change the global setting instead of a subject's")
	c.Flags().BoolVar(&reset, "reset", false, "delete the subject's setting, so that the global setting applies")
	c.Flags().BoolVar(&force, "force", false, "switch to import mode even if schemas exist")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return s.setting(c.Context(), setting{
			command: "mode", section: registryclient.Mode, set: "mode", get: "mode", none: registryclient.NoMode, force: force,
			values: []string{"readwrite", "readonly", "readonly_override", "import"},
		}, args, all, reset)
	}
	return c
}

// setting describes either the mode or the compatibility level, which share one implementation.
type setting struct {
	command  string
	values   []string // the valid values
	section  registryclient.Section
	set, get string // the field names in a request and in a response
	none     int    // the error code for a subject without its own setting
	force    bool
}

func (s *schemas) setting(ctx context.Context, what setting, args []string, all, reset bool) error {
	r, err := s.client()
	if err != nil {
		return err
	}
	if all {
		args = append([]string{""}, args...)
	}
	if len(args) > 2 || reset && len(args) != 1 {
		return clikit.Usagef("expected one subject or --all, and at most one value")
	}
	subject := ""
	if len(args) > 0 {
		subject = args[0]
	}
	switch {
	case reset:
		err = r.Reset(ctx, what.section, subject)
	case len(args) == 2:
		err = r.Set(ctx, what.section, subject, map[string]any{what.set: strings.ToUpper(args[1])}, what.force)
	}
	if err != nil {
		return err
	}
	result, err := r.Settings(ctx, what.section, subject, false)
	own := jsonapi.CodeOf(err) != what.none
	if !own {
		if len(args) == 1 && !reset && slices.Contains(what.values, strings.ToLower(subject)) {
			if _, err := r.Versions(ctx, subject, false); jsonapi.CodeOf(err) == registryclient.NoSubject {
				return clikit.Usagef("subject %q does not exist; to change the global setting, run: moldau schema %s --all %s", subject, what.command, subject)
			}
		}
		result, err = r.Settings(ctx, what.section, subject, true)
	}
	if err != nil {
		return err
	}
	if s.app.JSON() {
		return s.app.PrintJSON(result)
	}
	if own {
		s.app.Printlnf("%v", result.Text(what.get))
	} else {
		s.app.Printlnf("%v (global default)", result.Text(what.get))
	}
	return nil
}
