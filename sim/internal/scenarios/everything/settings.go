package everything

import (
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/extremes"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file draws the settings of the scenario everything from their definitions.

// A run starts with an extreme value in one of this many settings.
const (
	brokerSettingOneIn = 12
	topicSettingOneIn  = 6
	clientSettingOneIn = 6
)

// addSettings draws the settings that no other feature has set.
func (c *combination) addSettings() {
	brokers := slices.DeleteFunc(extremes.Settings(config.ScopeBroker), func(s extremes.Setting) bool { return draws.HasProperty(c.Nodes[0].Own, s.Name) })
	topics := extremes.Settings(config.ScopeTopic)
	c.drawBrokerSettings(brokers)
	for i := range c.Topics {
		c.drawTopicSettings(&c.Topics[i], topics)
	}
	clients, draw := c.Clients, c.Rand
	c.Clients = func(topics []*actor.Topic) (actors []actor.Actor) {
		for _, actor := range clients(topics) {
			actor, changes := extremes.Stretch(draw, actor, clientSettingOneIn)
			actors, c.Settings = append(actors, actor), append(c.Settings, changes...)
		}
		return actors
	}
	for _, all := range [][]extremes.Setting{brokers, topics} {
		dynamic := slices.DeleteFunc(slices.Clone(all), func(s extremes.Setting) bool { return s.Dynamic != config.Cluster || len(s.Brief) == 0 })
		checked := slices.DeleteFunc(slices.Clone(all), func(s extremes.Setting) bool { return len(s.Invalid) == 0 })
		c.switches = append(c.switches, func(s *switcher) { s.changeSetting(draws.OneOf(s.Rand, dynamic...)) })
		c.invalid = append(c.invalid, func(s *harness.Stage) operations.Change {
			setting := draws.OneOf(s.Rand, checked...)
			if setting.Dynamic == config.Fixed && len(setting.Lasting) > 0 {
				return settingChange(s, setting, setting.Lasting)
			}
			return settingChange(s, setting, setting.Invalid)
		})
	}
}

func (c *combination) drawBrokerSettings(all []extremes.Setting) {
	static := config.Map{}
	for _, p := range c.Nodes[0].Own {
		static[p.Name] = p.Value
	}
	for _, s := range all {
		if len(s.Lasting) == 0 || c.Rand.IntN(brokerSettingOneIn) > 0 {
			continue
		}
		value, next := draws.OneOf(c.Rand, s.Lasting...), maps.Clone(static)
		next[s.Name] = value
		if config.ValidateBrokerSet(config.Layers{Static: static}, config.Layers{Static: next}) != nil || !c.fitsTopics(next) {
			continue // it conflicts with another setting
		}
		static = next
		c.Set(s.Name, value)
		c.Tune(func(set *world.Settings) {
			set.Properties = slices.DeleteFunc(set.Properties, func(p config.Property) bool { return p.Name == s.Name })
		})
		c.Settings = append(c.Settings, s.Name+"="+value)
	}
}

// fitsTopics reports whether the topics are valid with the given broker settings.
func (c *combination) fitsTopics(static config.Map) bool {
	return !slices.ContainsFunc(c.Topics, func(t actor.TopicSpec) bool {
		own := config.Map{"min.compaction.lag.ms": fmt.Sprint(t.LagMs), "retention.ms": fmt.Sprint(t.RetentionMs), "retention.bytes": fmt.Sprint(t.RetentionBytes)}
		maps.Copy(own, t.Configs)
		return config.ValidateTopicSet(config.Layers{Topic: own, Static: static}) != nil
	})
}

func (c *combination) drawTopicSettings(t *actor.TopicSpec, all []extremes.Setting) {
	for _, s := range all {
		if len(s.Lasting) == 0 || t.Configs[s.Name] != "" || c.Rand.IntN(topicSettingOneIn) > 0 {
			continue
		}
		t.Configs[s.Name] = draws.OneOf(c.Rand, s.Lasting...)
		if c.fitsTopics(nil) {
			c.Settings = append(c.Settings, t.Name+":"+s.Name+"="+t.Configs[s.Name])
		} else {
			delete(t.Configs, s.Name)
		}
	}
}

// settingChange draws a change of a setting of the brokers or of any topic.
func settingChange(s *harness.Stage, setting extremes.Setting, choices []string) operations.Change {
	change := operations.Change{Values: harness.Values(setting.Name, draws.OneOf(s.Rand, choices...))}
	if setting.Scope == config.ScopeTopic {
		change.Topic = draws.OneOf(s.Rand, s.Topics...)
	}
	return change
}

// changeSetting gives a setting an extreme value for a few seconds.
func (s *switcher) changeSetting(setting extremes.Setting) {
	change := settingChange(s.Stage, setting, setting.Brief)
	undo := removal(change)
	if change.Topic != nil {
		undo.Values[setting.Name] = change.Topic.Spec.Configs[setting.Name]
	}
	s.briefly(change, undo)
}
