package store

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/moldau/moldau/serde/schema"
)

const ruleNameMax = 256 // characters

// CheckRules validates a rule set. Clients execute the rules. The registry does not.
func CheckRules(rules *schema.RuleSet) error {
	if rules == nil {
		return nil
	}
	names := map[string]bool{}
	for _, kind := range []struct {
		rules []schema.Rule
		modes []string
		wrong string
	}{
		{rules.MigrationRules, []string{"UPGRADE", "DOWNGRADE", "UPDOWN"}, "Migration rules can only be UPGRADE, DOWNGRADE, UPDOWN"},
		{rules.DomainRules, []string{"", "WRITE", "READ", "WRITEREAD"}, "Domain rules can only be WRITE, READ, WRITEREAD"},
		{rules.EncodingRules, []string{"", "WRITE", "READ", "WRITEREAD"}, "Encoding rules can only be WRITE, READ, WRITEREAD"},
	} {
		for _, rule := range kind.rules {
			wrong := wrongRule(&rule)
			switch {
			case names[rule.Name]:
				wrong = "Found rule with duplicate name '" + rule.Name + "'"
			case wrong == "" && !slices.Contains(kind.modes, rule.Mode):
				wrong = kind.wrong
			}
			if wrong != "" {
				return newError(42210, "%s", wrong)
			}
			names[rule.Name] = true
		}
	}
	return nil
}

func wrongRule(rule *schema.Rule) string {
	first, _ := utf8.DecodeRuneInString(rule.Name)
	inner := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '-' }
	several := strings.Contains(rule.OnSuccess, ",") || strings.Contains(rule.OnFailure, ",")
	switch {
	case rule.Name == "":
		return "Missing rule name"
	case utf8.RuneCountInString(rule.Name) > ruleNameMax:
		return "Rule name too long"
	case !unicode.IsLetter(first) && first != '_':
		return "Illegal initial character in rule name: " + rule.Name
	case strings.ContainsFunc(rule.Name, inner):
		return "Illegal character in rule name: " + rule.Name
	case rule.Type == "":
		return "Missing rule type"
	case several && rule.Mode != "" && rule.Mode != "WRITEREAD" && rule.Mode != "UPDOWN":
		return "Multiple actions only valid with WRITEREAD and UPDOWN"
	}
	return ""
}
