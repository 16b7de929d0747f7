package service

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"strings"
)

// responseHeaders returns the headers that the settings add to every response.
func responseHeaders(s *Settings) (http.Header, error) {
	const setting = "response.http.headers.config"
	headers := http.Header{}
	if s.Bool("hsts.header.enable") {
		headers.Set("Strict-Transport-Security", "max-age=31536000; includeSubDomains")
	}
	if s.Bool("nosniff.prevention.enable") {
		headers.Set("X-Content-Type-Options", "nosniff")
	}
	if s.Text(setting) == "" {
		return headers, nil
	}
	reader := csv.NewReader(strings.NewReader(s.Text(setting)))
	reader.TrimLeadingSpace, reader.LazyQuotes = true, true
	rules, err := reader.Read()
	if err != nil {
		return nil, fmt.Errorf("invalid value for setting %s: %w", setting, err)
	}
	for _, rule := range rules {
		action, header, _ := strings.Cut(strings.TrimSpace(rule), " ")
		name, value, ok := strings.Cut(header, ":")
		name, action = strings.TrimSpace(name), strings.ToLower(action)
		if !ok || name == "" || strings.ContainsAny(name, " \t\"") || action != "set" && action != "add" {
			return nil, fmt.Errorf(`invalid value %q for setting %s: must be "set NAME: VALUE" or "add NAME: VALUE"`, rule, setting)
		}
		if action == "set" {
			headers.Del(name)
		}
		headers.Add(name, strings.TrimSpace(value))
	}
	return headers, nil
}
