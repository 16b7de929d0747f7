package clikit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// rpkEquivalents maps commands of rpk to those of Moldau. They are not aliases, because their flags
// have other meanings.
var rpkEquivalents = map[string]string{
	"topic consume":          "consume TOPIC",
	"topic produce":          "produce TOPIC",
	"topic add-partitions":   "topic alter TOPIC --partitions TOTAL",
	"topic alter-config":     "topic alter TOPIC --config KEY=VALUE",
	"topic trim-prefix":      "topic purge TOPIC --before OFFSET",
	"topic describe-storage": "topic storage TOPIC",
	"group seek":             "group reset",
	"cluster info":           "cluster status",
	"cluster metadata":       "cluster status",
	"cluster health":         "doctor",
	"cluster config":         "config describe broker",
	"cluster logdirs":        "broker log-dirs",
	"cluster maintenance":    "broker maintenance",
	"cluster partitions":     "topic reassign",
	"cluster quotas":         "quota",
	"cluster txn":            "txn",
	"acl create":             "acl add",
	"acl delete":             "acl remove",
	"acl user":               "user",
	"user delete":            "user remove",
	"user update":            "user set",
	"context create":         "context add",
	"profile":                "context",
	"security":               "acl' or 'moldau user",
	"debug":                  "doctor --bundle FILE",
	"redpanda":               "start",
}

// kcatModes maps the flags that select a mode of kcat to Moldau's commands.
var kcatModes = map[string]string{
	"-C": "consume TOPIC", "-G": "consume TOPIC --group GROUP", "-P": "produce TOPIC", "-L": "topic list", "-Q": "topic describe TOPIC",
}

// kcatFlags maps the short flags of kcat and rpk to the flags that can replace them.
var kcatFlags = map[string]string{"c": "num", "J": "format json", "K": "key-separator", "F": "command-config", "X": "command-config with a file", "s": "schema"}

// withEquivalent adds Moldau's command to a usage error, if the command line is one of rpk or kcat.
func withEquivalent(message string, c *cobra.Command, args []string) string {
	var word, path, equivalent string
	if _, err := fmt.Sscanf(message, "unknown command %q for %q", &word, &path); err == nil {
		equivalent = rpkEquivalents[strings.TrimPrefix(path+" "+word, "moldau ")]
	}
	mode := slices.IndexFunc(args, func(arg string) bool { return kcatModes[arg] != "" })
	if mode >= 0 && !c.HasParent() {
		message, equivalent = "unknown command "+args[mode], cmp.Or(equivalent, kcatModes[args[mode]])
	}
	if equivalent == "" {
		return message
	}
	message, _, _ = strings.Cut(message, " Did you mean") // cobra's guess from the spelling
	return message + "; use 'moldau " + equivalent + "'"
}

// shorthandHint returns advice for a short flag that a command does not have, or "".
func shorthandHint(c *cobra.Command, letter string) string {
	if letter == "t" {
		return flagHint(c, "topic")
	}
	if flag, _, _ := strings.Cut(kcatFlags[letter], " "); c.Flags().Lookup(flag) != nil {
		return "use --" + kcatFlags[letter]
	}
	return ""
}
