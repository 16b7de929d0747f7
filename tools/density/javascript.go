package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// eslintRules has the rules of tools/js/density.config.js.
var eslintRules = map[string]rule{"max-len": wideLine, "no-mixed-operators": mixed, "moldau/max-terms": manyTerms}

// checkJavaScript returns all findings of ESLint in the files, in old and in new lines.
func (c checker) checkJavaScript(files []string) ([]finding, error) {
	script, err := filepath.Abs(filepath.Join(c.eslintRoot, "tools/js/density"))
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(script, files...)
	cmd.Dir = c.root
	cmd.Stderr = os.Stderr
	out, runErr := cmd.Output() // ESLint also fails if it has findings, so only missing output is an error
	var results []struct {
		FilePath string
		Messages []struct {
			RuleID, Message string
			Line, EndLine   int
		}
	}
	if err := json.Unmarshal(out, &results); err != nil {
		return nil, fmt.Errorf("run ESLint, which needs Node.js 26 and npm: %w", errors.Join(runErr, err))
	}
	// ESLint prints absolute paths without symbolic links, as git does.
	root, err := c.git("rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	var findings []finding
	for _, result := range results {
		file := strings.TrimPrefix(result.FilePath, strings.TrimSpace(root)+"/")
		for _, m := range result.Messages {
			broken, ok := eslintRules[m.RuleID]
			if !ok {
				return nil, fmt.Errorf("%s:%d: %s", file, m.Line, m.Message)
			}
			findings = append(findings, finding{file, m.Line, m.EndLine, broken})
		}
	}
	return findings, nil
}
