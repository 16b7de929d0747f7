package plant

// sqlServers returns the bugs in the SQL service.
func sqlServers() []Plant {
	plant := func(name, about, file, declaration, old, replacement string) Plant {
		by := []string{"liveness"} // this checker evaluates leftovers
		return Plant{Name: name, Scenario: "sql", By: by, About: about, Edits: []Edit{{"sql/internal/" + file, declaration, old, replacement}}}
	}
	return []Plant{
		plant("fenced-command-acknowledged", "a statement succeeds although another server's command took its number",
			"command/log.go", "Log.Append", "return cmp.Or(err, l.broken, ErrFenced)", "return cmp.Or(err, l.broken)"),
		plant("pull-skips-other-servers", "a pull query omits the partitions that another server has",
			"engine/pull.go", "pull.route", "err = p.remote(ctx, active, partition, false)", "err = nil"),
	}
}
