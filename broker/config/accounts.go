package config

// servicesSecretLengthMin keeps the passwords of services from being guessed.
const servicesSecretLengthMin = 16

// accounts loads the properties of the users that a node creates.
func (l *loader) accounts(b *Broker) {
	layers := b.Layers()
	v := func(name string) Value { return layers.effective(table.byBroker[name]).Value }
	first := Credentials{v("moldau.first.user").Text, v("moldau.first.user.password").Text}
	switch {
	case first.User != "" && first.Password != "":
		b.FirstUser = &first
	case first != Credentials{}:
		l.fail("moldau.first.user and moldau.first.user.password must be set together")
	}
	b.ServicesInherit = v("moldau.services.inherit").Bool
	b.ServicesSecret = v("moldau.services.secret").Text
	b.ServicesUserSuffix = v("moldau.services.user.suffix").Text
	if b.ServicesSecret != "" && len(b.ServicesSecret) < servicesSecretLengthMin {
		l.fail("moldau.services.secret must have at least %d characters", servicesSecretLengthMin)
	}
}
