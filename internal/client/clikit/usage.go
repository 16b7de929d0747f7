package clikit

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// usageError is an invalid command line that is detected while a command runs.
type usageError struct{ error }

// Usagef returns an error that makes the process exit with ExitUsage.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// explainUsage replaces cobra's argument and flag errors in c and its
// subcommands with messages that state the expected form.
func explainUsage(c *cobra.Command) {
	c.SetFlagErrorFunc(flagError)
	for _, sub := range c.Commands() {
		explainUsage(sub)
	}
	check := c.Args
	if check == nil || c.HasSubCommands() {
		return
	}
	c.Args = func(c *cobra.Command, args []string) error {
		expected := strings.TrimPrefix(c.Use, c.Name())
		if check(c, args) == nil {
			if slices.Contains(args, "") { // usually an unset variable in a script
				return fmt.Errorf("an argument is empty: expected %s%s", c.CommandPath(), expected)
			}
			return nil
		}
		if expected == "" && c.Name() == "start" && len(args) == 1 { // kafka-server-start.sh takes the file as an argument
			return fmt.Errorf("%s takes no arguments: to use a properties file, pass --config %s", c.CommandPath(), ShellQuote(args[0]))
		}
		if expected == "" && hasListFlag(c) {
			return fmt.Errorf("%s takes no arguments: separate the elements of a list with commas, without spaces", c.CommandPath())
		}
		if expected == "" {
			return fmt.Errorf("%s takes no arguments", c.CommandPath())
		}
		return fmt.Errorf("wrong number of arguments: expected %s%s", c.CommandPath(), expected)
	}
}

// hasListFlag reports whether the command line sets a flag that takes a comma-separated list.
func hasListFlag(c *cobra.Command) (found bool) {
	c.Flags().Visit(func(f *pflag.Flag) {
		typeName, _ := pflag.UnquoteUsage(f)
		found = found || typeName == "strings" || typeName == "list"
	})
	return found
}

// normalizeFlag makes --bootstrap-server, which all of Kafka's tools use, an alias of --brokers.
func normalizeFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if name == "bootstrap-server" {
		return "brokers"
	}
	return pflag.NormalizedName(name)
}

// flagError replaces a parser's error with a description of the valid values, or adds the flag
// that the user probably meant.
func flagError(c *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if misnamed := c.ValidateArgs(c.Flags().Args()); misnamed != nil && c.HasSubCommands() {
			return misnamed // the flag belongs to the unknown command before it
		}
		hint := flagHint
		if unknown.GetSpecifiedShortnames() != "" {
			hint = shorthandHint
		}
		if advice := hint(c, unknown.GetSpecifiedName()); advice != "" {
			return fmt.Errorf("%w; %s", err, advice)
		}
	}
	var invalid interface{ GetValue() string } // implemented by pflag's error
	if !errors.As(err, &invalid) {
		return err
	}
	_, rest, _ := strings.Cut(err.Error(), "--")
	name, _, _ := strings.Cut(rest, `"`)
	f := c.Flags().Lookup(name)
	if f == nil {
		return err
	}
	expected := ""
	switch f.Value.Type() {
	case "int16", "int32", "int64":
		expected = "an integer"
	case "int32Slice":
		expected = "a comma-separated list of integers"
	case "duration":
		expected = "a duration such as 10s or 500ms"
	case "bool":
		expected = "true or false"
	default:
		return err
	}
	return fmt.Errorf("invalid value %q for --%s: must be %s", invalid.GetValue(), name, expected)
}

// allowEmptyAnnotation marks the flags that accept an empty string.
const allowEmptyAnnotation = "moldau.empty"

// AllowEmpty lets a flag accept an empty string, which is otherwise a usage error.
func AllowEmpty(flags *pflag.FlagSet, name string) {
	flags.Lookup(name).Annotations = map[string][]string{allowEmptyAnnotation: nil}
}

// rejectEmptyFlags returns an error if a flag is set to an empty string. This is
// usually an unset variable in a script. Treating the flag as absent could, for
// example, bootstrap a new cluster or consume without a group.
func rejectEmptyFlags(c *cobra.Command) (err error) {
	c.Flags().Visit(func(f *pflag.Flag) {
		empty, isText := map[string]string{"string": "", "stringSlice": "[]"}[f.Value.Type()]
		if _, allowed := f.Annotations[allowEmptyAnnotation]; isText && !allowed && f.Value.String() == empty && err == nil {
			err = fmt.Errorf("--%s has no value: provide a value or omit the flag", f.Name)
		}
	})
	return err
}
