package scenario

import (
	"fmt"
	"slices"
)

// The actions of generated scenarios. Most can come from the device, or from the back end.

func (g *generator) send(d *device) {
	switch to := g.conversation(d.user); {
	case g.oneIn(40):
		g.storeMany(g.conversation(g.guest()), 35) // more than a page
	case g.oneIn(2):
		g.store(g.guest(), g.conversation(g.guest()))
	case g.oneIn(2):
		g.store(d.user, to)
	default:
		g.command(d, "send", to, "keep=true", "text="+g.write(d.user, to, nil))
	}
}

func (g *generator) enqueue(d *device) {
	to := g.show(d, g.conversation(d.user))
	for range pick(g, 1, 1, 2) {
		g.command(d, "enqueue", to, "text="+g.write(d.user, to, d))
	}
}

// takeBack cancels or retries the device's last enqueued message.
func (g *generator) takeBack(d *device) {
	if g.oneIn(2) {
		g.enqueue(d)
	}
	for _, m := range slices.Backward(g.messages) {
		if m.device == d {
			g.command(d, pick(g, "cancel", "cancel", "retry"), g.show(d, m.to), "text="+m.text)
			return
		}
	}
}

func (g *generator) revise(d *device) {
	m, of := g.recent(d.user, 4)
	seq, text, key := "seq=@"+m.text, fmt.Sprint("edit", len(g.lines)), pick(g, "yes", "no")
	path := fmt.Sprintf("/users/%s/conversations/%s/@%s", m.author, m.to, m.text)
	switch kind, own := pick(g, "edit", "recall", "react"), m.author == d.user; {
	case kind == "edit" && own:
		g.command(d, kind, of, seq, "text="+text)
	case kind == "edit":
		g.add("api try PUT %s payload=%s", path, text)
	case kind == "recall" && own:
		g.command(d, kind, of, seq)
	case kind == "recall":
		g.add("api try DELETE %s", path)
	case g.oneIn(3):
		g.add("api try PUT /users/%s/conversations/%s/@%s/reactions/%s", pick(g, m.author, g.guest()), m.to, m.text, key)
	default:
		g.command(d, kind, of, seq, "key="+key)
		if g.oneIn(2) {
			g.command(d, "unreact", of, seq, "key="+pick(g, "yes", "no"))
		}
	}
}

func (g *generator) read(d *device) {
	switch m, of := g.recent(d.user, 6); g.IntN(4) {
	case 0:
		g.add("api try PUT /users/%s/conversations/%s/@%s/read", d.user, of, m.text)
	case 1:
		g.command(d, "markRead", of, "seq=@"+m.text)
	default:
		g.command(d, "read", g.show(d, of))
	}
}

func (g *generator) navigate(d *device) {
	switch m, of := g.recent(d.user, len(g.messages)); g.IntN(5) {
	case 0:
		g.show(d, of, "seq=@"+m.text)
	case 1:
		g.command(d, pick(g, "loadOlder", "loadNewer"), g.show(d, of))
	case 2:
		g.show(d, pick(g, d.seen...))
	default:
		of = g.show(d, pick(g, d.seen...))
		g.command(d, "closeThread", of)
		d.open = slices.DeleteFunc(d.open, func(open conversation) bool { return open == of })
	}
}

func (g *generator) mute(d *device) {
	if of, on := g.conversation(d.user), !g.oneIn(3); g.oneIn(2) {
		g.command(d, "mute", g.show(d, of), fmt.Sprint("on=", on))
	} else {
		g.add("api try PUT /users/%s/conversations/%s/preferences muted=%v", d.user, of, on)
	}
}

// changeMembers ends a membership, begins one, or does both with a message in between.
func (g *generator) changeMembers(d *device) {
	room := pick(g, rooms...)
	change := func(command, method string) {
		if g.oneIn(2) && (command == "leave" || room == rooms[0]) {
			g.add("%s try %s to=%s keep=true", d.name, command, room.with)
		} else {
			g.add("api try %s /groups/%s/members/%s", method, room.with, d.user)
		}
	}
	if g.oneIn(2) {
		change("leave", "DELETE")
		if g.oneIn(2) {
			return
		}
		g.store(g.guest(), room)
	}
	change("join", "PUT")
}

func (g *generator) changeHistory(*device) {
	g.add("api try PUT /groups/%s history=%s", pick(g, rooms...).with, pick(g, "all", "all", "joined"))
}

// delete deletes a room or the guest.
func (g *generator) delete(d *device) {
	room := pick(g, rooms...).with
	if g.oneIn(2) {
		g.add("api try DELETE /groups/%s", room)
		g.add("api try PUT /groups/%s/members/%s", room, d.user)
	} else {
		g.add("api try DELETE /users/%s/history", g.guest())
		g.guests++
	}
	g.add("api try PUT /groups/%s/members/%s", room, g.guest())
}

func (g *generator) breakLine(d *device) {
	switch g.IntN(5) {
	case 0:
		g.add("cut %s", d.name)
	case 1:
		g.add("silence %s", d.name)
		d.recovery = append(d.recovery, "cut "+d.name)
	case 2:
		g.add("at %s %s -> offline", d.name, pick(g, "up send", "up mark", "up fetch", "down result", "down result reason=stored", "down entry", "down head"))
	default:
		g.add("offline %s", d.name)
	}
	d.recovery = append(d.recovery, "online "+d.name, d.name+" try checkNow")
}

func (g *generator) slowLine(d *device) {
	g.add("slow %s %d", d.name, pick(g, 16_000, 64_000))
	d.recovery = append(d.recovery, "online "+d.name)
}

func (g *generator) rest(d *device) {
	g.add("%s try background on=true\npause 60", d.name)
	d.recovery = append(d.recovery, d.name+" try background on=false")
}

func (g *generator) restart(d *device) {
	g.add("%s try kill", d.name)
	d.open = nil
	for range g.IntN(3) {
		pick(g, g.send, g.revise, g.changeMembers)(pick(g, g.devices...))
	}
	g.start(d, pick(g, "", "", "", " damaged=true", ` tokens=["<h1>502 Bad Gateway</h1>" {}]`))
}

// closeTab ends an app that has unsent messages, and starts it only at its recovery.
func (g *generator) closeTab(d *device) {
	g.breakLine(d)
	g.enqueue(d)
	g.add("%s try kill", d.name)
	d.open = nil
	d.recovery = append(d.recovery, d.name+" try connect "+d.options, d.name+" try inbox")
}

// restartInTheMiddle opens a long room at an early message, and starts the app again without a network.
func (g *generator) restartInTheMiddle(d *device) {
	if g.longRoom.text == "" {
		g.storeMany(pick(g, rooms...), 35)
		g.longRoom = g.messages[len(g.messages)-1]
	}
	room := g.show(d, g.longRoom.to, "seq=@"+g.longRoom.text)
	g.command(d, "loadOlder", room) // waits for the thread
	g.saveViews(d)
	g.add("offline %s", d.name)
	d.recovery = append(d.recovery, "online "+d.name, d.name+" try checkNow")
	g.restart(d)
	g.show(d, room)
}

// saveViews lets an app save now what it would save within a second. It may be in the background already.
func (g *generator) saveViews(d *device) {
	g.add("%s try background on=false\n%[1]s try background on=true\n%[1]s try background on=false", d.name)
}

// stayAway lets an open room miss more than a page.
func (g *generator) stayAway(d *device) {
	if g.oneIn(2) {
		room := g.show(d, pick(g, rooms...))
		g.add("offline %s", d.name)
		g.storeMany(room, 32)
		d.recovery = append(d.recovery, "online "+d.name, d.name+" try checkNow")
	}
}

// endLogin bans a user or logs it out, lets a check see the storages, and starts the apps again.
func (g *generator) endLogin(d *device) {
	isBan := g.oneIn(2)
	ended := slices.DeleteFunc(slices.Clone(g.devices), func(o *device) bool { return o.storage != d.storage && !(isBan && o.user == d.user) })
	for _, o := range ended {
		g.recover(o)
		g.saveViews(o)
	}
	g.enqueue(pick(g, ended...))
	if isBan {
		g.add("api try PUT /bans/%s", d.user)
		if g.oneIn(2) {
			g.restart(d)
		}
		g.add("check\napi try DELETE /bans/%s", d.user)
	} else {
		g.add("%s try erase", d.name)
		g.store(g.guest(), conversation{"user", d.user})
		g.enqueue(pick(g, ended...))
		for _, o := range ended {
			g.saveViews(o)
		}
		g.add("check")
	}
	for _, o := range ended {
		g.restart(o)
	}
}

// recover ends the faults of a device.
func (g *generator) recover(d *device) {
	g.lines, d.recovery = append(g.lines, d.recovery...), nil
}

func (g *generator) rareFault(kind uint64, d *device) {
	switch kind {
	case nodeDies:
		g.enqueue(d)
		g.add("kill n2")
	case longOutage:
		g.store(g.guest(), g.show(d, rooms[0]))
		g.add("check\noffline %s", d.name)
		g.command(d, "read", rooms[0])
		g.enqueue(d)
		g.add("pause 11000")
		d.recovery = append(d.recovery, "online "+d.name, d.name+" try checkNow")
	}
}
