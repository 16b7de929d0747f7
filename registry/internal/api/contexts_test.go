package api

import (
	"net/url"
	"testing"
)

func TestContextBeforeThePath(t *testing.T) {
	for given, want := range map[string]string{
		"/contexts":                                         "/contexts",
		"/contexts/.lab":                                    "/contexts/.lab",
		"/contexts/.lab/subjects":                           "/subjects?subjectPrefix=%3A.lab%3A",
		"/contexts/lab/subjects?subjectPrefix=a":            "/subjects?subjectPrefix=%3A.lab%3Aa",
		"/contexts/.lab/subjects/a%2Fb/versions":            "/subjects/:.lab:a%2Fb/versions",
		"/contexts/.lab/subjects/:.other:a/versions":        "/subjects/:.other:a/versions",
		"/contexts/.lab/compatibility/subjects/a/versions":  "/compatibility/subjects/:.lab:a/versions",
		"/contexts/.lab/schemas/ids/1":                      "/schemas/ids/1?subject=%3A.lab%3A",
		"/contexts/.lab/schemas/ids/1/subjects?subject=a":   "/schemas/ids/1/subjects?subject=%3A.lab%3Aa",
		"/contexts/.lab/config":                             "/config/:.lab:",
		"/contexts/.lab/mode/subjects":                      "/mode/:.lab:subjects",
		"/contexts/./subjects/a":                            "/subjects/a",
		"/contexts/./config":                                "/config",
		"/contexts/:.lab:/subjects/a/versions/1?format=any": "/subjects/:.lab:a/versions/1?format=any",
	} {
		u, err := url.Parse(given)
		if err != nil {
			t.Fatal(err)
		}
		if withinContext(u); u.RequestURI() != want {
			t.Errorf("%s is %s, want %s", given, u.RequestURI(), want)
		}
	}
}
