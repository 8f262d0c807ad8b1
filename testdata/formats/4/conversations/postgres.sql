--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: imroute; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA imroute;


--
-- Name: count_usage(); Type: FUNCTION; Schema: imroute; Owner: -
--

CREATE FUNCTION imroute.count_usage() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
	if tg_op <> 'INSERT' then
		update imroute.usage u set bytes = u.bytes - less.bytes, messages = u.messages - less.messages
		from (select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1) as less
		where u.tenant = less.tenant;
	end if;
	if tg_op <> 'DELETE' then
		insert into imroute.usage as u (tenant, bytes, messages)
		select split_part(split_part(conversation, '/', 1), ':', 1), sum(size), count(*) from new_rows where kind = 1 group by 1
		on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
	end if;
	return null;
end $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: change; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.change (
    at bigint NOT NULL,
    conversation text NOT NULL COLLATE pg_catalog."C",
    place bigint NOT NULL,
    kind smallint NOT NULL,
    author text NOT NULL,
    seq bigint NOT NULL,
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone NOT NULL,
    gone boolean DEFAULT false NOT NULL,
    refs jsonb,
    payload bytea,
    size integer GENERATED ALWAYS AS ((100 + COALESCE(octet_length(payload), 0))) STORED
);


--
-- Name: conversation; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.conversation (
    name text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: deletion; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.deletion (
    conversation text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: life; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.life (
    began bigint NOT NULL,
    ended bigint NOT NULL,
    cluster bigint NOT NULL,
    timeline text NOT NULL,
    xid xid DEFAULT (pg_current_xact_id())::xid NOT NULL
);


--
-- Name: member; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.member (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    read bigint NOT NULL,
    seen bigint NOT NULL,
    changed bigint NOT NULL
);


--
-- Name: progress; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.progress (
    version integer NOT NULL,
    term bigint DEFAULT 0 NOT NULL,
    last bigint DEFAULT 0 NOT NULL,
    pushed bigint DEFAULT 0 NOT NULL,
    generation integer DEFAULT 0 NOT NULL,
    life jsonb
);


--
-- Name: rule; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.rule (
    scope text NOT NULL COLLATE pg_catalog."C",
    rules bytea NOT NULL
);


--
-- Name: sender; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.sender (
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: span; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.span (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    until bigint NOT NULL,
    left_at bigint NOT NULL,
    cleared bigint NOT NULL
);


--
-- Name: usage; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.usage (
    tenant text NOT NULL COLLATE pg_catalog."C",
    bytes bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    quota bigint DEFAULT 0 NOT NULL
);


--
-- Data for Name: change; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.change VALUES (1798533582547001, '/alice/bob', 1, 1, 'alice/phone', 1, 1971452225921890126, 1, '2026-12-29 08:39:42.644+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547002, '/alice/bob', 2, 1, 'bob', 2, -2197854794417851418, 1, '2026-12-29 08:39:42.663+00', false, NULL, '\x6c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e6720', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547004, '/alice/bob', 3, 2, 'alice', 3, 0, 0, '2026-12-29 08:39:42.691+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547003, '/alice/bob', 3, 1, 'alice/phone', 3, -8413915163664777772, 1, '2026-12-29 08:39:42.678+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547005, '/alice/bob', 0, 3, 'bob', 1, 0, 0, '2026-12-29 08:39:42.704+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547006, ':team', 0, 4, 'alice', 0, 0, 0, '2026-12-29 08:39:42.719+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547007, ':team', 0, 4, 'carol', 0, 0, 0, '2026-12-29 08:39:42.734+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547008, ':team', 1, 1, 'alice', 1, 8351004218004195998, 1, '2026-12-29 08:39:42.747+00', false, NULL, '\x6265666f726520626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547009, ':team', 0, 4, 'bob', 0, 0, 0, '2026-12-29 08:39:42.762+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547011, ':team', 3, 1, 'alice', 3, 4081913944043264068, 1, '2026-12-29 08:39:42.789+00', false, '[{"to": "bob", "seq": "2"}]', '\x7365652074686973', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547012, ':team', 0, 5, 'carol', 3, 0, 0, '2026-12-29 08:39:42.804+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547013, 'acme/alice/bob', 1, 1, 'alice', 1, 6030169161248794457, 1, '2026-12-29 08:39:42.819+00', false, NULL, '\x00fffe', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547015, '/dave/erin', 1, 14, 'dave', 1, 0, 0, '2026-12-29 08:39:42.856+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547016, '/alice/bob', 4, 1, 'bob', 4, -5587917983109881916, 1, '2026-12-29 08:39:42.917+00', false, NULL, '\x6f6e6c7920696e20746865206c6f67', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547017, ':team', 4, 1, 'bob', 4, -1120054662552679273, 1, '2026-12-29 08:39:42.932+00', false, NULL, '\x6d6520746f6f', DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547018, ':team', 4, 2, 'carol', 2, 0, 0, '2026-12-29 08:39:42.947+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547010, ':team', 2, 1, 'carol', 2, 1594660104332032872, 1, '2026-12-29 08:39:42.775+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547019, ':team', 0, 3, 'bob', 3, 0, 0, '2026-12-29 08:39:42.96+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1798533582547020, 'acme:crew', 0, 4, 'bob', 0, 0, 0, '2026-12-29 08:39:42.976+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('acme/alice/bob', 1, 1798533582547013);
INSERT INTO imroute.conversation VALUES ('/dave/erin', 1, 1798533582547015);
INSERT INTO imroute.conversation VALUES ('/alice/bob', 4, 1798533582547016);
INSERT INTO imroute.conversation VALUES (':team', 4, 1798533582547018);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.deletion VALUES ('/dave/erin', 1, 1798533582547015);


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1798533582547000, 0, 323053949873531318, '00000001', '727');


--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 1, 0, 1798533582547005);
INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 1, 1798533582547005);
INSERT INTO imroute.member VALUES ('/alice', ':team', 0, 0, 0, 1798533582547006);
INSERT INTO imroute.member VALUES ('acme/alice', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/dave', '/dave/erin', 1, 1, 0, 1798533582547015);
INSERT INTO imroute.member VALUES ('/erin', '/dave/erin', 1, 1, 0, 1798533582547015);
INSERT INTO imroute.member VALUES ('/bob', ':team', 1, 3, 0, 1798533582547019);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme:crew', 0, 0, 0, 1798533582547020);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (2, 2, 1798533582547020, 0, 0, '{"Seq": 0, "From": 1798533582547000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.rule VALUES ('', '\xa2011b2bc3d67dd3ac0000021903e8');
INSERT INTO imroute.rule VALUES ('acme', '\xa1031a00100000');
INSERT INTO imroute.rule VALUES (':team', '\xa0');


--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (1971452225921890126, 1, '2026-12-29 08:39:42.644+00');
INSERT INTO imroute.sender VALUES (-2197854794417851418, 1, '2026-12-29 08:39:42.663+00');
INSERT INTO imroute.sender VALUES (-8413915163664777772, 1, '2026-12-29 08:39:42.678+00');
INSERT INTO imroute.sender VALUES (8351004218004195998, 1, '2026-12-29 08:39:42.747+00');
INSERT INTO imroute.sender VALUES (1594660104332032872, 1, '2026-12-29 08:39:42.775+00');
INSERT INTO imroute.sender VALUES (4081913944043264068, 1, '2026-12-29 08:39:42.789+00');
INSERT INTO imroute.sender VALUES (6030169161248794457, 1, '2026-12-29 08:39:42.819+00');
INSERT INTO imroute.sender VALUES (746373933820452754, 1, '2026-12-29 08:39:42.834+00');
INSERT INTO imroute.sender VALUES (-5587917983109881916, 1, '2026-12-29 08:39:42.917+00');
INSERT INTO imroute.sender VALUES (-1120054662552679273, 1, '2026-12-29 08:39:42.932+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.span VALUES ('/carol', ':team', 0, 3, 1798533582547012, 0);


--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('acme', 103, 1, 1048576);
INSERT INTO imroute.usage VALUES ('', 1048, 8, 0);


--
-- Name: change change_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.change
    ADD CONSTRAINT change_pkey PRIMARY KEY (at);


--
-- Name: conversation conversation_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.conversation
    ADD CONSTRAINT conversation_pkey PRIMARY KEY (name);


--
-- Name: deletion deletion_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.deletion
    ADD CONSTRAINT deletion_pkey PRIMARY KEY (conversation);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (began);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (who, conversation);


--
-- Name: progress progress_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.progress
    ADD CONSTRAINT progress_pkey PRIMARY KEY (version);


--
-- Name: rule rule_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.rule
    ADD CONSTRAINT rule_pkey PRIMARY KEY (scope);


--
-- Name: sender sender_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (sender);


--
-- Name: span span_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.span
    ADD CONSTRAINT span_pkey PRIMARY KEY (who, conversation, joined);


--
-- Name: usage usage_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.usage
    ADD CONSTRAINT usage_pkey PRIMARY KEY (tenant);


--
-- Name: change_author; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_author ON imroute.change USING btree (split_part(author, '/'::text, 1), conversation) WHERE ((kind = 1) AND (conversation ~ '^[^/]*:'::text));


--
-- Name: change_left; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_left ON imroute.change USING btree (split_part(author, '/'::text, 1), at) WHERE (kind = 5);


--
-- Name: change_place; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_place ON imroute.change USING btree (conversation, place, at) INCLUDE (kind, author, size, gone);


--
-- Name: change_sender; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_sender ON imroute.change USING btree (sender, id) WHERE (kind = 1);


--
-- Name: member_conversation; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_conversation ON imroute.member USING btree (conversation);


--
-- Name: span_open; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX span_open ON imroute.span USING btree (conversation, until) WHERE ((cleared = 0) AND (until > joined));


--
-- Name: change usage_delete; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_delete AFTER DELETE ON imroute.change REFERENCING OLD TABLE AS old_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_insert; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_insert AFTER INSERT ON imroute.change REFERENCING NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_update; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_update AFTER UPDATE ON imroute.change REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- PostgreSQL database dump complete
--


