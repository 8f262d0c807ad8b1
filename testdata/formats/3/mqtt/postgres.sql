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

INSERT INTO imroute.change VALUES (1798355279165001, '/alice/bob', 1, 1, 'alice', 1, -1742852564630142124, 1, '2026-12-27 07:07:59.643+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1798355279165002, ':board', 0, 4, 'alice', 0, 0, 0, '2026-12-27 07:07:59.718+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('/alice/bob', 1, 1798355279165001);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.ledger VALUES ('\x65000663983799dc2866db4b3b391b4f4e10bd7d589c2e642658', '\xa101a20167706c616e742f230301');
INSERT INTO imroute.ledger VALUES ('\x6500066398379a74806659e3ecbfd22eaafd87d3004577cdefb2', '\xa101a30167616c61726d2f2b03020607');
INSERT INTO imroute.ledger VALUES ('\x6d00066398379bff08', '\x0100000d706c616e742f312f76616c7665156175746f2d32676a327a6f6370663278656f64736e006f70656e');
INSERT INTO imroute.ledger VALUES ('\x71000663983799dc280000000000000001', '\x81a3011b00066398379bff0802182c0301');
INSERT INTO imroute.ledger VALUES ('\x65000663983799dc28', '\xa902656d65746572031b42adae6c8e8b2821040106f5081affffffff091b000001a2b653ddbe0b020e19011d0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x6d00066398379c5cc8', '\x0100000b706c616e742f322f726177156175746f2d726836697074666572366d676933366d0000fffe');
INSERT INTO imroute.ledger VALUES ('\x71000663983799dc280000000000000002', '\x81a3011b00066398379c5cc80218290301');
INSERT INTO imroute.ledger VALUES ('\x6500066398379a7480', '\xa9026570616e656c031b42adae6c8e8b2821040206f5081affffffff091b000001a2b653dde60b010e18a70f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x6d00066398379d00d8', '\x0200000a616c61726d2f66697265156175746f2d72757077676934666672726b777137701803000a746578742f706c61696e260005666c6f6f7200013268616c6c2062');
INSERT INTO imroute.ledger VALUES ('\x7100066398379a74800000000000000001', '\x81a4011b00066398379d00d80218430302058107');
INSERT INTO imroute.ledger VALUES ('\x6500066398379b5710', '\xa90266776f726b6572031b42adae6c8e8b2821040306f5081affffffff091b000001a2b653de210b010e188e0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x6500066398379b5710667e740e0635843823c707bd5070204dfe', '\xa301a301666a6f62732f230264637265770301021b00066398379d5ab10301');
INSERT INTO imroute.ledger VALUES ('\x6d00066398379d5ab0', '\x0100000a6a6f62732f7072696e74156175746f2d736a6a6671337278747a73366e6a636b006a6f622031');
INSERT INTO imroute.ledger VALUES ('\x7100066398379b57100000000000000001', '\x81a4011b00066398379d5ab002182a0301096e78233a6a6f62732f232a63726577');
INSERT INTO imroute.ledger VALUES ('\x6d00066398379dc810', '\x0500000b686f6d652f6bc3bc636865156175746f2d77667735617a65373767786d33636a6e0c260004756e69740003c2b04332312e35');
INSERT INTO imroute.ledger VALUES ('\x7200686f6d652f6bc3bc636865', '\xa5016b686f6d652f6bc3bc636865021b00066398379dc810031836040106756175746f2d77667735617a65373767786d33636a6e');
INSERT INTO imroute.ledger VALUES ('\x6204925f5efeba37ab', '\xa2010a031b000001a2b653dee7');
INSERT INTO imroute.ledger VALUES ('\x61', '\xa3011b0006639837a26b9102010305');
INSERT INTO imroute.ledger VALUES ('\x650006639837a26b90', '\xa5026470756d70031b42adae6c8e8b2821040c05a2011b743ad8ac1ff316ec02010f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x650006639837a26b9077', '\xa101581c0500000b7374617475732f70756d700470756d70006f66666c696e65');


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1798355279165000, 0, 4804688158745372705, '00000001', '728');


--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/alice', ':board', 0, 0, 0, 1798355279165002);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (3, 2, 1798355279165002, 0, 0, '{"Seq": 0, "From": 1798355279165000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (-1742852564630142124, 1, '2026-12-27 07:07:59.643+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('', 1609, 6, 0);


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


