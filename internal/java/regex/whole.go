package regex

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
)

// CompileWhole compiles the value of a property or a flag, which must match a whole name.
//
// Released configurations also use the syntax of the two engines. A pattern that is valid in RE2 syntax
// therefore has its RE2 meaning, unless it has Java's nested or intersected classes.
func CompileWhole(pattern string) (*Regexp, error) {
	const prefix, suffix = `\A(?:`, `)\z`
	if re := compileRE2(pattern); re != nil && !combinesClasses(pattern) {
		return re, nil
	}
	re, err := compile(pattern, prefix, suffix)
	if err == nil {
		return re, nil
	}
	if _, invalid := compileBacktracking(pattern); invalid != nil { // the group would balance "a)(b"
		return nil, err
	}
	native, err := compileBacktracking(prefix + pattern + suffix)
	return &Regexp{pattern: pattern, backtracking: native}, err
}

// compileRE2 returns nil if a pattern is not valid in RE2 syntax.
func compileRE2(pattern string) *Regexp {
	_, invalid := regexp.Compile(pattern) // the group would balance "a)(b"
	linear, err := regexp.Compile("^(?:" + pattern + ")$")
	if invalid != nil || err != nil {
		return nil
	}
	re := &Regexp{pattern: pattern, linear: linear, groups: linear.NumSubexp(), names: map[string]int{}}
	for i, name := range linear.SubexpNames() {
		if _, ambiguous := re.names[name]; ambiguous {
			i = 0
		}
		re.names[name] = i
	}
	return re
}

var posixClass = regexp.MustCompile(`\[:\^?[a-z]+:\]`)

func combinesClasses(pattern string) bool {
	t := translator{rest: pattern}
	_, err := t.translate()
	return err == nil && t.combinesClasses && !posixClass.MatchString(pattern)
}

// CompileLinear is like CompileWhole, for callers that need Go's engine. It rejects a pattern that
// needs backtracking.
func CompileLinear(pattern string) (*regexp.Regexp, error) {
	re, err := CompileWhole(pattern)
	if err != nil {
		return nil, err
	}
	if re.linear == nil {
		return nil, fmt.Errorf("invalid regular expression %.100q: %w", pattern, errBacktracks)
	}
	return re.linear, nil
}

var errBacktracks = errors.New("this setting does not support lookaround, back references or other syntax that needs backtracking")

// Rename returns the replacement for a name that matches a result of CompileWhole, or else the name.
// The replacement has the syntax of ReplaceAll. For an RE2 pattern, it may also have Go's syntax.
func (re *Regexp) Rename(name, replacement string) (renamed string, matched bool, err error) {
	matches, err := re.Find(name, 1)
	if len(matches) == 0 {
		return name, false, err
	}
	renamed, err = re.replace(name, replacement, matches, math.MaxInt)
	if err != nil && re.backtracking == nil {
		return string(re.linear.ExpandString(nil, GoReplacement(replacement), name, matches[0])), true, nil
	}
	return renamed, true, err
}

var escapeOrGroup = regexp.MustCompile(`\\.|\$\d+`)

// GoReplacement converts a replacement from Java's syntax to Go's.
func GoReplacement(replacement string) string {
	return escapeOrGroup.ReplaceAllStringFunc(replacement, func(s string) string {
		if s[0] == '$' {
			return "${" + s[1:] + "}"
		}
		return strings.ReplaceAll(s[1:], "$", "$$")
	})
}
