package config

import "testing"

func FuzzLoad(f *testing.F) {
	f.Add("listeners", "PLAINTEXT://[::1]:9092", "node.id", "7")
	f.Add("controller.quorum.voters", "1@a:1,2@b:2", "process.roles", "broker")
	f.Add("listener.name.plaintext.ssl.keystore.location", "x", "log.dirs", "a,b")
	f.Fuzz(func(t *testing.T, name1, value1, name2, value2 string) {
		b, report, err := Load([]Property{{name1, value1, 1, ""}, {name2, value2, 2, ""}})
		if report == nil || (b == nil) != (err != nil) {
			t.Fatalf("got %v, %v, %v", b, report, err)
		}
		if b == nil {
			return
		}
		for _, l := range b.Listeners {
			if host, port, err := splitHostPort(l.Address()); err != nil || host != l.Host || port != l.Port {
				t.Fatalf("%s reads as %q %d, %v", l, host, port, err)
			}
		}
		DescribeBroker(b.Layers(), nil)
	})
}

func FuzzTopicValue(f *testing.F) {
	for _, e := range Entries(ScopeTopic) {
		f.Add(e.Name, e.Default.Text)
	}
	f.Fuzz(func(t *testing.T, name, text string) {
		if ValidateTopic(name, text) != nil {
			return
		}
		l := Layers{Topic: Map{name: text}}
		e := Lookup(ScopeTopic, name)
		if got := l.effective(e); got.origin != OriginTopic {
			t.Fatalf("%s=%q was accepted, but its value is %+v", name, text, got)
		}
		ResolveTopic(l)
		DescribeTopic(l, []string{name})
	})
}
