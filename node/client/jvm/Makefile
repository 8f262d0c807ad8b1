# The Makefile in the project's root calls this one. All targets but fmt write target/repository.
MAVEN ?= mvn
VERSION ?= $(shell sed -n 's|.*<revision>\(.*\)</revision>|\1|p' pom.xml)
# Folders count too, because they change when a file is removed.
SOURCES := .mvn/jvm.config $(shell find . -name target -prune -o \( -name pom.xml -o -path '*/src/*' \) -print)
DEPLOY = rm -rf target/repository target/checked && $(MAVEN) -B -ntp -Drevision=$(VERSION) -Dmaven.install.skip \
	-DaltDeploymentRepository=dist::file:target/repository deploy

.PHONY: repository checked-repository check fmt

repository:
	$(DEPLOY) -q -Prelease -Dmaven.test.skip -pl client,spring

# One build serves "make dist", "make lint" and the tests in Go. Only the first needs the version,
# which changes with each commit.
checked-repository:
	@grep -sqxF '$(VERSION)' target/checked || rm -f target/checked
	@$(MAKE) check

check: target/checked
target/checked: $(SOURCES)
	$(DEPLOY) -Prelease,checks
	@echo '$(VERSION)' > $@

fmt:
	$(MAVEN) -B -ntp -q -Pchecks spotless:apply
