# The Makefile in the project's root calls this one. Both targets write target/repository.
MAVEN ?= mvn
VERSION ?= $(shell sed -n 's|.*<revision>\(.*\)</revision>|\1|p' pom.xml)
SOURCES := $(shell find . -name target -prune -o -type f \( -name pom.xml -o -path '*/src/*' \) -print)
DEPLOY = rm -rf target/repository target/checked-* && $(MAVEN) -B -ntp -Drevision=$(VERSION) -Dmaven.install.skip \
	-DaltDeploymentRepository=dist::file:target/repository deploy

.PHONY: repository check fmt

repository:
	$(DEPLOY) -q -Prelease -Dmaven.test.skip -pl client,spring

# One build serves "make dist", "make lint" and the tests in Go.
check: target/checked-$(VERSION)
target/checked-$(VERSION): $(SOURCES)
	$(DEPLOY) -Prelease,checks
	@touch $@

fmt:
	$(MAVEN) -B -ntp -q -Pchecks spotless:apply
