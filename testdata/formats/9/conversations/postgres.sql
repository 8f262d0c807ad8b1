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

INSERT INTO imroute.change VALUES (1799457618339001, '/alice/bob', 1, 1, 'alice/phone', 1, 1971452225921890126, 1, '2027-01-09 01:20:18.68+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339002, '/alice/bob', 2, 1, 'bob', 2, -7906364789599803941, 1, '2027-01-09 01:20:19.065+00', false, NULL, '\x6c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e67206c6f6e6720', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339004, '/alice/bob', 3, 2, 'alice', 3, 0, 0, '2027-01-09 01:20:20.069+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339003, '/alice/bob', 3, 1, 'alice/phone', 3, 6227878072932114394, 1, '2027-01-09 01:20:19.381+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339005, '/alice/bob', 0, 3, 'bob', 1, 0, 0, '2027-01-09 01:20:20.759+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339006, ':team', 0, 4, 'alice', 0, 0, 0, '2027-01-09 01:20:21.182+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339007, ':team', 0, 4, 'carol', 0, 0, 0, '2027-01-09 01:20:21.8+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339008, ':team', 1, 1, 'alice', 1, -6287396654746489719, 1, '2027-01-09 01:20:22.279+00', false, NULL, '\x6265666f726520626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339009, ':team', 0, 4, 'bob', 0, 0, 0, '2027-01-09 01:20:22.548+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339011, ':team', 3, 1, 'alice', 3, -813611049570248306, 1, '2027-01-09 01:20:23.048+00', false, '[{"to": "bob", "seq": "2"}]', '\x7365652074686973', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339012, ':team', 0, 5, 'carol', 3, 0, 0, '2027-01-09 01:20:23.361+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339013, 'acme/alice/bob', 1, 1, 'alice', 1, 8571249846457027197, 1, '2027-01-09 01:20:23.689+00', false, NULL, '\x00fffe', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339015, '/dave/erin', 1, 14, 'dave', 1, 0, 0, '2027-01-09 01:20:24.443+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339016, '/alice/bob', 4, 1, 'bob', 4, -5587917983109881916, 1, '2027-01-09 01:20:25.442+00', false, NULL, '\x6f6e6c7920696e20746865206c6f67', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339017, ':team', 4, 1, 'bob', 4, 902592184784268963, 1, '2027-01-09 01:20:25.633+00', false, NULL, '\x6d6520746f6f', DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339018, ':team', 4, 2, 'carol', 2, 0, 0, '2027-01-09 01:20:25.825+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339010, ':team', 2, 1, 'carol', 2, 8248788903870047623, 1, '2027-01-09 01:20:22.861+00', true, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339019, ':team', 0, 3, 'bob', 3, 0, 0, '2027-01-09 01:20:25.973+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799457618339020, 'acme:crew', 0, 4, 'bob', 0, 0, 0, '2027-01-09 01:20:26.231+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('acme/alice/bob', 1, 1799457618339013);
INSERT INTO imroute.conversation VALUES ('/dave/erin', 1, 1799457618339015);
INSERT INTO imroute.conversation VALUES ('/alice/bob', 4, 1799457618339016);
INSERT INTO imroute.conversation VALUES (':team', 4, 1799457618339018);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.deletion VALUES ('/dave/erin', 1, 1799457618339015);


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

INSERT INTO imroute.life VALUES (1799457618339000, 0, -3280274741867445079, '00000001', '730');


--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 1, 0, 1799457618339005);
INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 1, 1799457618339005);
INSERT INTO imroute.member VALUES ('/alice', ':team', 0, 0, 0, 1799457618339006);
INSERT INTO imroute.member VALUES ('acme/alice', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/dave', '/dave/erin', 1, 1, 0, 1799457618339015);
INSERT INTO imroute.member VALUES ('/erin', '/dave/erin', 1, 1, 0, 1799457618339015);
INSERT INTO imroute.member VALUES ('/bob', ':team', 1, 3, 0, 1799457618339019);
INSERT INTO imroute.member VALUES ('acme/bob', 'acme:crew', 0, 0, 0, 1799457618339020);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('owner', '\x', '\x7b22436c7573746572223a223135313636343639333331383432313036353337227d', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78bbe605c7d501a04e28', '\x4d9e0badbb6ae45618f8f52c270742e5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863004e', '\x0802519982a8e62b18f8f52c270742e5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786301d5', '\x01a6538d167e93b018f8f52c4e01ef83', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786300ae', '\xb07000a4060e02cb18f8f52c7a455246', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7834cad4f66ca8d64328', '\x15bf00981c49b1a918f8f52c7a455246', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78630243', '\x872e80a83b01902618f8f52c7a455246', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78b24207d341d7d5d528', '\x0f8d9e3963e7f0a518f8f52cab488888', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78640249', '\xf542189b6242ac2c18f8f52ce9247ae4', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78a0c4f130d00870d034', '\x7b8dd4967e504bf018f8f52d56e8ae44', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786300d0', '\x1320a56e87a136b518f8f52d56e8ae44', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786302c6', '\x4686d257b98db4a318f8f52d56e8ae44', 0, 0, 0);
INSERT INTO imroute.note VALUES ('owner', '\x66353239373631386638346636613162', '\x3653364c434c51414b32584c544653474b473554584b5750564f', 0, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 2, 1799457618339020, 0, 0, '{"Seq": 0, "From": 1799457618339000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.rule VALUES ('', '\xa2011b2bc3d67dd3ac0000021903e8');
INSERT INTO imroute.rule VALUES ('acme', '\xa1031a00100000');
INSERT INTO imroute.rule VALUES (':team', '\xa0');


--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (1971452225921890126, 1, '2027-01-09 01:20:18.68+00');
INSERT INTO imroute.sender VALUES (-7906364789599803941, 1, '2027-01-09 01:20:19.065+00');
INSERT INTO imroute.sender VALUES (6227878072932114394, 1, '2027-01-09 01:20:19.381+00');
INSERT INTO imroute.sender VALUES (-6287396654746489719, 1, '2027-01-09 01:20:22.279+00');
INSERT INTO imroute.sender VALUES (8248788903870047623, 1, '2027-01-09 01:20:22.861+00');
INSERT INTO imroute.sender VALUES (-813611049570248306, 1, '2027-01-09 01:20:23.048+00');
INSERT INTO imroute.sender VALUES (8571249846457027197, 1, '2027-01-09 01:20:23.689+00');
INSERT INTO imroute.sender VALUES (746373933820452754, 1, '2027-01-09 01:20:24.025+00');
INSERT INTO imroute.sender VALUES (-5587917983109881916, 1, '2027-01-09 01:20:25.442+00');
INSERT INTO imroute.sender VALUES (902592184784268963, 1, '2027-01-09 01:20:25.633+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.span VALUES ('/carol', ':team', 0, 3, 1799457618339012, 0);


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


