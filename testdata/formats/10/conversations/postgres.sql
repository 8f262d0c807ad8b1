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
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    AS $$
declare
	sums record;
begin
	if tg_op <> 'INSERT' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages where tenant = sums.tenant;
			end if;
		end loop;
	end if;
	if tg_op <> 'DELETE' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from new_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes + sums.bytes, messages = messages + sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				insert into imroute.usage as u (tenant, bytes, messages) values (sums.tenant, sums.bytes, sums.messages)
				on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
			end if;
		end loop;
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
-- Name: indexed; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.indexed (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    complete boolean NOT NULL
);


--
-- Name: ledger; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.ledger (
    key bytea NOT NULL,
    value bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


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
-- Name: list; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list (
    who text NOT NULL COLLATE pg_catalog."C",
    unread bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: list_entry; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list_entry (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    at bigint NOT NULL,
    unread integer NOT NULL,
    muted boolean NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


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
-- Name: note; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.note (
    conversation text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    value bytea,
    size integer NOT NULL,
    at bigint NOT NULL,
    place bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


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

INSERT INTO imroute.change VALUES (1799543841923001, '/alice/bob', 1, 1, 'alice/phone', 1, 1971452225921890126, 1, '2027-01-10 01:17:22.084+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923002, '/alice/bob', 2, 1, 'bob', 2, 3181408895963480421, 1, '2027-01-10 01:17:22.171+00', false, NULL, '\x6c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e6720', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923004, '/alice/bob', 3, 2, 'alice', 3, 0, 0, '2027-01-10 01:17:22.301+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923003, '/alice/bob', 3, 1, 'alice/phone', 3, 8553208223255089129, 1, '2027-01-10 01:17:22.235+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923005, '/alice/bob', 0, 3, 'bob', 1, 0, 0, '2027-01-10 01:17:22.353+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923006, ':team', 0, 4, 'alice', 0, 0, 0, '2027-01-10 01:17:22.41+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923007, ':team', 0, 4, 'carol', 0, 0, 0, '2027-01-10 01:17:22.468+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923008, ':team', 1, 1, 'alice', 1, 984943362784460511, 1, '2027-01-10 01:17:22.532+00', false, NULL, '\x6265666f726520626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923009, ':team', 0, 4, 'bob', 0, 0, 0, '2027-01-10 01:17:22.593+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923011, ':team', 3, 1, 'alice', 3, -3467481250684349888, 1, '2027-01-10 01:17:22.749+00', false, '[{"to": "bob", "seq": "2"}]', '\x7365652074686973', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923012, ':team', 0, 5, 'carol', 3, 0, 0, '2027-01-10 01:17:22.825+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923013, 'acme/alice/bob', 1, 1, 'alice', 1, 2854876602013285043, 1, '2027-01-10 01:17:22.898+00', false, NULL, '\x00fffe', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923015, '/dave/erin', 1, 14, 'dave', 1, 0, 0, '2027-01-10 01:17:23.054+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923016, '/alice/bob', 4, 1, 'bob', 4, -5587917983109881916, 1, '2027-01-10 01:17:23.28+00', false, NULL, '\x6f6e6c7920696e20746865206c6f67', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923017, ':team', 4, 1, 'bob', 4, -7203868097018555238, 1, '2027-01-10 01:17:23.358+00', false, NULL, '\x6d6520746f6f', DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923018, ':team', 4, 2, 'carol', 2, 0, 0, '2027-01-10 01:17:23.424+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923010, ':team', 2, 1, 'carol', 2, -5449155516501262916, 1, '2027-01-10 01:17:22.68+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923019, ':team', 0, 3, 'bob', 3, 0, 0, '2027-01-10 01:17:23.475+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543841923020, 'acme:crew', 0, 4, 'bob', 0, 0, 0, '2027-01-10 01:17:23.534+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('acme/alice/bob', 1, 1799543841923013);
INSERT INTO imroute.conversation VALUES ('/dave/erin', 1, 1799543841923015);
INSERT INTO imroute.conversation VALUES ('/alice/bob', 4, 1799543841923016);
INSERT INTO imroute.conversation VALUES (':team', 4, 1799543841923018);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.deletion VALUES ('/dave/erin', 1, 1799543841923015);


--
-- Data for Name: indexed; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.indexed VALUES ('', '', true);


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1799543841923000, 0, 5541277540688069142, '00000001', '730');


--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 1, 0, 1799543841923005);
INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 1, 1799543841923005);
INSERT INTO imroute.member VALUES ('/alice', ':team', 0, 0, 0, 1799543841923006);
INSERT INTO imroute.member VALUES ('acme/alice', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/dave', '/dave/erin', 1, 1, 0, 1799543841923015);
INSERT INTO imroute.member VALUES ('/erin', '/dave/erin', 1, 1, 0, 1799543841923015);
INSERT INTO imroute.member VALUES ('/bob', ':team', 1, 3, 0, 1799543841923019);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme:crew', 0, 0, 0, 1799543841923020);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('owner', '\x', '\x7b22436c7573746572223a2235353431323737353430363838303639313432222c22577269746572223a2235633866633731663064613638623762227d', 0, 0, 0);
INSERT INTO imroute.note VALUES ('owner', '\x35633866633731663064613638623762', '\x7b22466f6c646572223a2262336132323135392d633861362d343061362d396434622d3361383636626230323737342f36353032342f3130303335323038222c224d657368223a223132372e302e302e313a3536303235222c224e6f6e6365223a223259484d4c3634545156523332554d47354a3747534243533646227d', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78bbe605c7d501a04e28', '\xbdcfdb695ec1ed5918f943971c15d3a3', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863004e', '\x73cd5a5a69af9a8818f943971c15d3a3', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786301d5', '\x7a69584efd79ef1318f943971f1b10bd', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7834cad4f66ca8d64328', '\x851cd892508f25f918f9439726e9b2f6', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78630243', '\xfce18b6bd006ec8518f9439726e9b2f6', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786300ae', '\xcbbf0b67ed097e6818f9439726e9b2f6', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78b24207d341d7d5d528', '\xbbb5eb06dafee89b18f9439734eeeb65', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78640249', '\x8e8d13588945d08f18f9439741139c7e', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78a0c4f130d00870d034', '\x2d276abfddc9e82018f943975f0fe3b0', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786300d0', '\x68efaead6ca64a1618f943975f0fe3b0', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786302c6', '\x3d49d994528ac80018f943975f0fe3b0', 0, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 2, 1799543841923020, 0, 0, '{"Seq": 0, "From": 1799543841923000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.rule VALUES ('', '\xa2011b2bc3d67dd3ac0000021903e8');
INSERT INTO imroute.rule VALUES ('acme', '\xa1031a00100000');
INSERT INTO imroute.rule VALUES (':team', '\xa0');


--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (1971452225921890126, 1, '2027-01-10 01:17:22.084+00');
INSERT INTO imroute.sender VALUES (3181408895963480421, 1, '2027-01-10 01:17:22.171+00');
INSERT INTO imroute.sender VALUES (8553208223255089129, 1, '2027-01-10 01:17:22.235+00');
INSERT INTO imroute.sender VALUES (984943362784460511, 1, '2027-01-10 01:17:22.532+00');
INSERT INTO imroute.sender VALUES (-5449155516501262916, 1, '2027-01-10 01:17:22.68+00');
INSERT INTO imroute.sender VALUES (-3467481250684349888, 1, '2027-01-10 01:17:22.749+00');
INSERT INTO imroute.sender VALUES (2854876602013285043, 1, '2027-01-10 01:17:22.898+00');
INSERT INTO imroute.sender VALUES (746373933820452754, 1, '2027-01-10 01:17:22.968+00');
INSERT INTO imroute.sender VALUES (-5587917983109881916, 1, '2027-01-10 01:17:23.28+00');
INSERT INTO imroute.sender VALUES (-7203868097018555238, 1, '2027-01-10 01:17:23.358+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.span VALUES ('/carol', ':team', 0, 3, 1799543841923012, 0);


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
-- Name: ledger ledger_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (key);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (began);


--
-- Name: list_entry list_entry_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list_entry
    ADD CONSTRAINT list_entry_pkey PRIMARY KEY (conversation, who);


--
-- Name: list list_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list
    ADD CONSTRAINT list_pkey PRIMARY KEY (who);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (who, conversation);


--
-- Name: note note_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.note
    ADD CONSTRAINT note_pkey PRIMARY KEY (conversation, key);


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
-- Name: change_unread; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_unread ON imroute.change USING btree (conversation, place) INCLUDE (author) WHERE ((kind = 1) AND (NOT gone) AND (split_part(author, '/'::text, 3) = ''::text) AND (split_part(author, '/'::text, 4) <> 'imported'::text));


--
-- Name: list_rank; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX list_rank ON imroute.list_entry USING btree (who, at) WHERE (at > 0);


--
-- Name: member_conversation; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_conversation ON imroute.member USING btree (conversation);


--
-- Name: member_roster; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_roster ON imroute.member USING btree (conversation, who);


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


