package options

import (
	"fmt"
	"strings"
	"testing"
)

// check parses each command line, and compares the values or the error.
func check(t *testing.T, p Parser, cases map[string]string) {
	t.Helper()
	for line, want := range cases {
		v, err := p.Parse(strings.Fields(line))
		got := strings.TrimSpace(fmt.Sprint(v.Command, " ", strings.TrimPrefix(fmt.Sprint(v.given), "map")))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", line, got, want)
		}
	}
}

func TestJopt(t *testing.T) {
	p := Parser{Options: []Option{
		Flag("list", ""), String("topic", "T", "").Alias("t"), Long("time", "N", "").OptionalValue(),
		String("state", "S", "").OptionalValue().Needs("list"), String("names", "N", "").Split(),
	}}
	check(t, p, map[string]string{
		"":                            ErrHelp.Error(),
		"--topic a --help":            ErrHelp.Error(),
		"--version":                   ErrVersion.Error(),
		"-topic=a=b stray":            "[topic:[a=b]]",
		"-t --list":                   "[topic:[--list]]",
		"--topic= -- --list":          "[topic:[]]",
		"--state --list":              "[list:[] state:[]]",
		"--list --state empty":        "[list:[] state:[empty]]",
		"--time -2":                   "[time:[-2]]",
		"--names a,,b --names c":      "[names:[a b c]]",
		"--top a":                     "top is not a recognized option",
		"-xyz":                        "x is not a recognized option",
		"--topic":                     "Option topic requires an argument",
		"--topic a --topic b":         "Found multiple arguments for option topic, but you asked for only one",
		"--time 99999999999999999999": "Cannot parse argument '99999999999999999999' of option time",
		"--state":                     "Option(s) [state] are unavailable given other options on the command line",
	})
	p.Abbreviations = true
	check(t, p, map[string]string{"--top a": "[topic:[a]]", "--to a --ti 1": "[time:[1] topic:[a]]"})
}

func TestArgparse(t *testing.T) {
	check(t, Parser{
		Argparse:  true,
		Options:   []Option{String("server", "S", ""), String("seed", "S", "")},
		Exclusive: []Group{{Names: []string{"server", "seed"}, Required: true}},
		Commands:  []Parser{{Name: "describe"}, {Name: "delete", Options: []Option{Int("id", "N", "").Alias("i").Required(), Flag("force", "")}}},
	}, map[string]string{
		"--server a describe":          "describe [server:[a]]",
		"--ser=a del -i5 --f":          "delete [force:[] id:[5] server:[a]]",
		"--server a delete --id -1":    "delete [id:[-1] server:[a]]",
		"delete -h":                    ErrHelp.Error(),
		"--server a":                   "too few arguments",
		"describe":                     "one of the arguments --server --seed is required",
		"--seed a --server b describe": "argument --server: not allowed with argument --seed",
		"--se a describe":              "ambiguous option: --se could match --seed, --server",
		"--server a de":                "ambiguous command: de could match delete, describe",
		"--server --seed a":            "argument --server: expected one argument",
		"describe --server a":          "unrecognized arguments: '--server'",
		"--server a delete":            "argument --id/-i is required",
	})
}
