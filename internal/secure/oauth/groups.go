package oauth

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// groupsClaim describes where a token lists its user's groups. The zero value reads no groups.
type groupsClaim struct {
	path      string // a claim, or nested claims joined by dots
	delimiter string // splits a claim that is a string
}

// readGroupsClaim reads the properties. A path that no token can match would disable every Deny ACL of
// a group, so it rejects the JSONPath expressions that other products accept.
func readGroupsClaim(setting func(name string) string) (groupsClaim, error) {
	given := strings.TrimSpace(setting(usergroups.ClaimProperty))
	c := groupsClaim{strings.TrimPrefix(given, "$."), cmp.Or(strings.TrimSpace(setting(usergroups.DelimiterProperty)), ",")}
	switch {
	case given == "" && c.delimiter != ",":
		return c, fmt.Errorf("%s requires %s", usergroups.DelimiterProperty, usergroups.ClaimProperty)
	case given != "" && (strings.ContainsAny(c.path, `$[]*,'"`) || strings.Contains("."+c.path+".", "..")):
		return c, fmt.Errorf("invalid value %q for %s: must be one claim, such as groups, or a path, such as realm_access.roles", given, usergroups.ClaimProperty)
	case len(c.delimiter) > 1 && c.delimiter != "space" && c.delimiter != "none":
		return c, fmt.Errorf("invalid value %q for %s: must be one character, space or none", c.delimiter, usergroups.DelimiterProperty)
	}
	return c, nil
}

var errNotNames = errors.New("it must be a string or a list of strings")

// read returns all groups of a token, or an error. Providers omit the claim for a user without groups.
func (c groupsClaim) read(claims map[string]any) (acl.Groups, error) {
	if c.path == "" {
		return "", nil
	}
	if c.isElsewhere(claims) {
		return "", errors.New("the provider has omitted the groups, usually because the user has too many: make it include only the groups of this application")
	}
	value, err := lookUp(claims, c.path)
	if value == nil {
		return "", err
	}
	if text, ok := value.(string); ok {
		return acl.NewGroups(c.split(text)...)
	}
	list, ok := value.([]any)
	names := make([]string, len(list))
	for i := 0; ok && i < len(list); i++ {
		names[i], ok = list[i].(string)
	}
	if !ok {
		return "", errNotNames
	}
	return acl.NewGroups(names...)
}

// isElsewhere reports whether the token only refers to its groups, with a distributed claim (OpenID
// Connect Core, section 5.6.2) or with Microsoft Entra ID's claim hasgroups.
func (c groupsClaim) isElsewhere(claims map[string]any) bool {
	distributed, _ := claims["_claim_names"].(map[string]any)
	outer, _, _ := strings.Cut(c.path, ".")
	return distributed[c.path] != nil || distributed[outer] != nil || c.path == "groups" && fmt.Sprint(claims["hasgroups"]) == "true"
}

func (c groupsClaim) split(text string) []string {
	switch c.delimiter {
	case "none":
		return []string{text}
	case "space":
		return strings.Fields(text)
	}
	names := strings.Split(text, c.delimiter)
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
	}
	return names
}

// lookUp returns the value at a path, or nil. The names of claims may contain dots themselves, so the
// longest name applies.
func lookUp(claims map[string]any, path string) (any, error) {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		value := claims[path[:end]]
		inner, isObject := value.(map[string]any)
		switch {
		case value == nil:
		case end == len(path):
			return value, nil
		case isObject:
			return lookUp(inner, path[end+1:])
		default:
			return nil, fmt.Errorf("%s must be an object", path[:end])
		}
	}
	return nil, nil
}
