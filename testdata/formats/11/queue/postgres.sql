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

INSERT INTO imroute.change VALUES (8, 't/ann/order-1', 1, 1, 'ann', 1, -7000907855894506521, 2, '2027-01-10 09:55:57.891+00', false, NULL, '\x63686174', DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('t/ann/order-1', 1, 8);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: indexed; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.indexed VALUES ('', '', false);


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('t/ann', 't/ann/order-1', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/order-1', 't/ann/order-1', 0, 0, 0, 0);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('', '\x4a', '\x00', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x45000001a3042d0b0f74006f726465722d31006bf57732593eb495d10009', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006bf57732593eb495d1', '\xa20151a201a201a2010102000364646f6e650202024945000001a3042d0b0f', 126, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x4900660000000000000002', '\xa2015894a501a30102020303686e6f2073746f636b02a102676f726465722d310300041b000001a2ff06af3005a401585151400001040700000000000000000000000001a2ff06af1dfeed2a74754a8ffb000000000000000200000000000000007473686f706f726465722d31000ea118e8a1041ba1535c28e44e96126173696465041b000001a2ff06af1d051ba1535c28e44e96120602024146', 257, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x4900630000000000000003', '\xa2015896a501a30103020303686e6f2073746f636b02a102676f726465722d310300041b000001a2ff06af3005a401585351400001040700000000000000000000000001a2ff06af28949bdb1e1d6647d8000000000000000200000000000000007473686f706f726465722d31000ea118e8a1041bc76b3a9d0a38b2a472657472696564041b000001a2ff06af28051bc76b3a9d0a38b2a40602024151', 259, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x4674006f726465722d31006600000000000000020001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006300000000000000030001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006bc76b3a9d0a38b2a4', '\xa10156a201a301a20103020002f5036777616974696e670202', 131, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006ba1535c28e44e9612', '\xa101581da201a201a30102020303686e6f2073746f636b03666661696c65640202', 138, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006a00000000000000050001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006a0000000000000005', '\xa201586da401585351400001040700000000000000000000000001a2ff06af3c3b4ca2f9af0eaab1000000000000000200000000000000007473686f706f726465722d31000ea118e8a1041b85653da4a39d6f3f6661696c696e67041b000001a2ff06af3c051b85653da4a39d6f3f0602024151', 218, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006b85653da4a39d6f3f', '\xa10154a201a201a201050200036777616974696e670202', 129, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x490061', '\xa2015855a50101020503050481a70105020403782974686520686f6c64657220656e646564207768696c652069742068616420746865206d65737361676505a2010502a102676f726465722d31066462757379070308030507024159', 186, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5974006f726465722d3100610001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/ann/order-1', '\x710000000000000001', '\x01000001030700000000000000000001000001a2ff06af439ed7c765c02a93e70000000000000002000000000000000074616e6e6f726465722d3163686174', 4, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x45000001a2fa64318074006f726465722d31007500000000002dc37805fe35a66113412b0009', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006a00000000000000060001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006a00000000000000070001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006a00000000000000080001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x507400616e6e0074006f726465722d31006a00000000000000080007', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49007500000000002dc37805fe35a66113412b', '\xa20149a26241740762494402024945000001a2fa643180', 126, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006a0000000000000006', '\xa2015851a201584351400001040700000000000000000000000001a2ff06af4305fe35a66113412b000000000000000100000000000000007473686f706f726465722d310004a118e8a031041b000001a2ff06af43024151', 190, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49007500000000002dc37805fe35a66113412b0000000000000001', '\xa1014106', 126, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006a0000000000000007', '\xa2015851a201584351400001040700000000000000000000000001a2ff06af4305fe35a66113412b000000000000000200000000000000007473686f706f726465722d310004a118e8a032041b000001a2ff06af43024151', 190, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006a0000000000000008', '\xa301581ea50263616e6e0301041b000001a2ff06af43051bd01255ebf3c483e606020241510363616e6e', 139, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006bd01255ebf3c483e6', '\xa10156a301a201a201080200036777616974696e6702020301', 131, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5465c1ee7945f29c645f', '\xa3011b000001a2ff0fd72402500000000000000001000000000000000804a20101021b000001a2ff0fd719', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5174006f726465722d31006a00000000000000090001', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5478000001a2ff0fd724c1ee7945f29c645f', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006cc1ee7945f29c645f0000000000000009', '\xa10155a2041b000001a2ff06af64071bc1ee7945f29c645f', 138, 0, 0);
INSERT INTO imroute.note VALUES ('t/order-1', '\x49006a0000000000000009', '\xa2015871a301585951400001040700000000000000000000000001a2ff06af6405fe35a661134133000000000000000100000000000000007473686f706f726465722d310016a218dca30165616c61726d020105a20100020018e8a0616c61726d041b000001a2ff06af64071bc1ee7945f29c645f024151', 222, 0, 0);
INSERT INTO imroute.note VALUES ('t/printer', '\x490071', '\xa10143a102f5', 104, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5a', '\xa20182a30481831a6b4355ad1a6b4355ad0605010601a101666f726465722d04f5', 0, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 0, 9, 0, 0, NULL);


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (-7000907855894506521, 2, '2027-01-10 09:55:57.891+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('t', 2918, 1, 0);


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
-- Name: list_rank; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX list_rank ON imroute.list_entry USING btree (who, at) WHERE (at > 0);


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


