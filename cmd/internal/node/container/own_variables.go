package container

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// belongsToUser reports whether a variable only shares the service's prefix, as CONNECT_DB_PASSWORD
// does. Users read such variables with the env configuration provider. name is the property that the
// variable would set. The result is false for a setting, even if it is unsupported or misspelled.
func (s *Service) belongsToUser(variable, name string) bool {
	// Without a value, an unknown name always causes a warning and no error.
	_, warnings, _ := service.Load(s.def, []properties.Property{{Name: name}})
	if len(warnings) == 0 {
		return false
	}
	if s.refersTo(variable) || namesCredential(name) {
		return true
	}
	return !strings.Contains(warnings[0], "did you mean") && !s.startsLikeSetting(name)
}

// refersTo reports whether a property or a variable reads the variable through a provider.
func (s *Service) refersTo(variable string) bool {
	reference := ":" + variable + "}"
	return slices.ContainsFunc(s.Properties, func(p properties.Property) bool { return strings.Contains(p.Value, reference) }) ||
		slices.ContainsFunc(s.env.names(), func(name string) bool { return strings.Contains(s.env[name], reference) })
}

// namesCredential reports whether a name is that of a plain credential, such as admin.password. The
// settings that hold credentials have longer names.
func namesCredential(name string) bool {
	words := strings.Split(name, ".")
	return len(words) <= 2 && slices.Contains([]string{"user", "username", "password", "secret", "token", "key", "credentials"}, words[len(words)-1])
}

// startsLikeSetting reports whether the first word of a name also starts settings of the service or of
// the system that it replaces, or names a protection.
func (s *Service) startsLikeSetting(name string) bool {
	words := []string{"admin", "client", "config", "confluent", "consumer", "inter", "kafka", "port", "producer", "public", "rest"}
	for _, row := range s.table {
		words = append(words, firstWord(row.Name))
	}
	for _, prefix := range append([]string{s.def.Prefix}, s.def.Remotes...) {
		words = append(words, firstWord(prefix))
	}
	word := firstWord(name)
	const shortWord = 6 // unrelated words of this length are often similar
	if slices.Contains(words, word) || len(word) > shortWord && properties.Near(word, words) != "" {
		return true
	}
	_, _, err := service.Load(s.def, []properties.Property{{Name: word, Value: "true"}})
	return err != nil
}

func firstWord(name string) string {
	word, _, _ := strings.Cut(name, ".")
	return word
}
