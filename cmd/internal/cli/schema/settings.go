package schema

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/clikit"
)

// settingPath returns the path of a global setting, or of a subject's setting.
func settingPath(kind string, args []string) []string {
	if len(args) > 0 && args[0] != "" {
		return []string{kind, args[0]}
	}
	return []string{kind}
}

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
		return s.setting(setting{
			command: "compat", path: "config", set: "compatibility", get: "compatibilityLevel", none: noLevel,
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
		return s.setting(setting{
			command: "mode", path: "mode", set: "mode", get: "mode", none: noMode, query: url.Values{"force": {strconv.FormatBool(force)}},
			values: []string{"readwrite", "readonly", "readonly_override", "import"},
		}, args, all, reset)
	}
	return c
}

// setting describes either the mode or the compatibility level, which share one implementation.
type setting struct {
	command  string
	values   []string // the valid values
	path     string
	set, get string // the field names in a request and in a response
	none     int    // the error code for a subject without its own setting
	query    url.Values
}

func (s *schemas) setting(what setting, args []string, all, reset bool) error {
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
	path := settingPath(what.path, args)
	var result map[string]any
	switch {
	case reset:
		if err := r.call(http.MethodDelete, path, nil, nil, nil); err != nil {
			return err
		}
	case len(args) == 2:
		if err := r.call(http.MethodPut, path, what.query, map[string]string{what.set: strings.ToUpper(args[1])}, nil); err != nil {
			return err
		}
	}
	own := true
	err = r.call(http.MethodGet, settingPath(what.path, args), nil, nil, &result)
	if errorCode(err) == what.none {
		if len(args) == 1 && !reset && slices.Contains(what.values, strings.ToLower(args[0])) &&
			errorCode(r.call(http.MethodGet, []string{"subjects", args[0], "versions"}, nil, nil, nil)) == noSubject {
			return clikit.Usagef("subject %q does not exist; to change the global setting, run: moldau schema %s --all %s", args[0], what.command, args[0])
		}
		own = false
		err = r.call(http.MethodGet, settingPath(what.path, args), url.Values{"defaultToGlobal": {"true"}}, nil, &result)
	}
	if err != nil {
		return err
	}
	if s.app.JSON() {
		return s.app.PrintJSON(result)
	}
	if own {
		s.app.Printlnf("%v", result[what.get])
	} else {
		s.app.Printlnf("%v (global default)", result[what.get])
	}
	return nil
}
